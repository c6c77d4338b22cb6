#!/usr/bin/env bash
# guest.sh: starts a guest with Debian's own kernel by qemu, which needs no KVM, and lets programs go through
# checkpoint, kill -9 and restart there (eng/guest-inside.sh). Some 7 minutes. The guest sees this machine's files and
# cannot change them. Needs the programs of tests/Suites/Artemis/Processes, and installs the rest. Ends with the line
# "N passed, N failed".
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
artifacts=${CCR_ARTIFACTS:-$PWD/artifacts}
guest=$artifacts/guest
programs=$artifacts/bin/Ccr.Artemis.Tests/release/programs
log=$guest/console.log
longest=45m

give_up() {
  echo "guest: $1" >&2
  echo "0 passed, 1 failed"
  exit 1
}

# unpack PACKAGE: what a package of Debian holds, to $guest/PACKAGE; nothing is installed.
unpack() {
  [ ! -d "$guest/$1" ] || return 0
  rm -rf "$guest/new" && mkdir "$guest/new"
  (cd "$guest/new" && apt-get download "$1" >../apt.log 2>&1 && dpkg-deb -x "$1"_*.deb files) \
    || give_up "$1 cannot be had: $(tail -n 1 "$guest/apt.log")"
  mv "$guest/new/files" "$guest/$1"
}

# needed MODULE...: the files of these modules, each behind those that it needs.
needed() {
  local module found
  for module in "$@"; do
    found=$(grep "/$module.ko:" "$modules/modules.dep")
    # shellcheck disable=SC2046 # a list of files
    needed $(grep -o '[^/ ]*\.ko' <<<"${found#*:}" | sed 's/\.ko//')
    echo "${found%%:*}"
  done
}

# make_start: the first files of the guest, which find all others by 9p.
make_start() {
  local start=$guest/start number=100 module
  rm -rf "$start" && mkdir -p "$start"/{bin,modules,proc,host}
  cp "$(command -v busybox)" "$start/bin/busybox"
  for module in $(needed virtio_pci 9pnet_virtio 9p | awk '!seen[$0]++'); do
    cp "$modules/$module" "$start/modules/$((number += 1)).ko"
  done
  cat >"$start/init" <<TEXT
#!/bin/busybox sh
busybox=/bin/busybox
\$busybox mount -t proc proc /proc
for module in /modules/*; do \$busybox insmod \$module; done
\$busybox mount -t 9p -o trans=virtio,version=9p2000.L,ro,cache=loose,msize=512000 host /host
\$busybox mount -t proc proc /host/proc
\$busybox mount -t sysfs sys /host/sys
\$busybox mount -t devtmpfs dev /host/dev
exec \$busybox switch_root /host /bin/bash '$PWD/eng/guest-inside.sh' '$guest/native/ccrctl' '$programs' \\
  '$guest/apparmor'
TEXT
  chmod +x "$start/init"
  (cd "$start" && find . | cpio -o -H newc 2>/dev/null | gzip -1) >"$guest/start.gz"
}

mkdir -p "$guest"
[ -x "$programs/holds_memory" ] || give_up "there is no $programs: build tests/Suites/Artemis/Processes first."
missing=$(eng/packages.sh guest)
[ -z "$missing" ] || give_up "missing: $missing"
package=$(apt-cache depends linux-image-amd64 | awk '$1 == "Depends:" && $2 ~ /^linux-image/ { print $2; exit }')
[ -n "$package" ] || give_up "apt knows no linux-image-amd64: run apt-get update, on a Debian system."
unpack "$package"
unpack apparmor
modules=$guest/$package/lib/modules/${package#linux-image-}
busybox depmod -b "$guest/$package" "${package#linux-image-}"
eng/native.sh "$guest/native" Ccrctl >/dev/null || give_up "ccrctl cannot be built as native code."
make_start
timeout $longest qemu-system-x86_64 -M q35 -cpu max -smp 2 -m 2048 -accel tcg,thread=multi \
  -kernel "$guest/$package"/boot/vmlinuz-* -initrd "$guest/start.gz" -append 'console=ttyS0 panic=-1 quiet' \
  -display none -monitor none -serial "file:$log" -no-reboot -nic none \
  -virtfs "local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap" >"$guest/qemu.log" 2>&1
tr -d '\r' <"$log" | grep -aE '^(kernel|passed|failed) '
failed=$(grep -ac '^failed ' "$log")
grep -aq '^end' "$log" || { failed=$((failed + 1)) && echo "the guest did not come to its end: see $log, qemu.log"; }
printf '%d passed, %d failed\n' "$(grep -ac '^passed ' "$log")" "$failed"
[ "$failed" = 0 ]
