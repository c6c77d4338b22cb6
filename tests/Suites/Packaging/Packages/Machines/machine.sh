#!/usr/bin/env bash
# machine.sh FOLDER [SHARED]...: boots a throwaway Debian with a real systemd, prints the id of its first process (for
# nsenter), and ends it when standard input ends. It has its own /etc, /var, users and network, and no way out of that
# network. It sees /usr and the SHARED folders of this machine through overlays: nothing that it writes gets here.
set -euo pipefail
[ "$(id -u)" = 0 ] || { echo "A throwaway machine needs root: run this group with sudo." >&2 && exit 2; }
[ -n "${OWN_MOUNTS:-}" ] || OWN_MOUNTS=1 exec unshare --mount --propagation private "$0" "$@"
folder=$1 tree=$1/tree
shift
umask 022

share() {
  local layer
  layer=$(mktemp -d -p "$folder/layers")
  mkdir -p "$layer"/{upper,scratch} "$tree$1"
  mount -t overlay overlay -o "lowerdir=$1,upperdir=$layer/upper,workdir=$layer/scratch" "$tree$1"
}

furnish() {
  cp -a /bin /sbin /lib* "$tree" # links into /usr
  cp -a /etc/{alternatives,ld.so.*,login.defs,nsswitch.conf,os-release,pam.d,security} "$tree/etc"
  cp /usr/share/base-passwd/passwd.master "$tree/etc/passwd"
  cp /usr/share/base-passwd/group.master "$tree/etc/group"
  systemd-id128 new >"$tree/etc/machine-id"
  echo '127.0.0.1 localhost Tokyo.example.com' >"$tree/etc/hosts"
  # Images for containers forbid packages to start services. The other two name users and folders that are not here.
  rm -f "$tree/usr/sbin/policy-rc.d" "$tree"/var/lib/dpkg/{statoverride,triggers/File}
  rm -rf "$tree"/usr/lib/systemd/system/{multi-user,timers}.target.wants "$tree/usr/local/lib/systemd"
}

# systemd takes over the control group that it is started in: it gets a new one, below ours.
own_groups() {
  local unified named
  unified=$(findmnt -nf -t cgroup2 -o TARGET) && echo "$unified$(sed -n 's/^0:://p' /proc/self/cgroup)/ccr-$$"
  named=$(sed -n 's/^[0-9]*:name=systemd://p' /proc/self/cgroup)
  [ -z "$named" ] || echo "/sys/fs/cgroup/systemd$named/ccr-$$"
}

boot() {
  for group in "${groups[@]}"; do mkdir "$group" && echo $BASHPID >"$group/cgroup.procs"; done
  SYSTEMD_NSPAWN_TMPFS_TMP=0 exec systemd-nspawn --quiet --directory "$tree" --machine "ccr-$$" \
    --hostname Tokyo.example.com --private-network --register=no --keep-unit --link-journal=no --resolv-conf=off \
    --system-call-filter=pidfd_getfd \
    --timezone=off --console=read-only --kill-signal=SIGKILL --boot systemd.unit=multi-user.target systemd.firstboot=off
}

end() {
  kill "$machine" 2>/dev/null || true
  wait
  find "${groups[@]}" -depth -type d -delete
}

mkdir -p "$folder/layers" "$tree"/{etc/systemd/system,etc/apt/{apt.conf,preferences,sources.list}.d,var/{log,cache}/apt}
install -d -m 1777 "$tree"/{tmp,var/tmp}
mount -t tmpfs tmpfs "$folder/layers"
mount -t tmpfs tmpfs /run # for systemd-nspawn's own notes
for shared in /usr /var/lib/dpkg "$@"; do share "$shared"; done
furnish
mapfile -t groups < <(own_groups)
boot >&2 &
machine=$!
trap end EXIT
until first=$(pgrep -P $machine -x systemd) && nsenter -t "$first" -m test -S /run/systemd/private; do
  kill -0 $machine
  [ $SECONDS -lt 300 ]
  sleep 0.1
done
nsenter -t "$first" -a systemctl start multi-user.target
echo "$first"
cat >/dev/null
