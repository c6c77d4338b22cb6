#!/usr/bin/env bash
# unpack.sh musl|arm64 DIRECTORY: puts what runs .NET programs of that platform into DIRECTORY, unless it is there:
#   dotnet/          the runtime of .NET for the platform, from NuGet, with its apphost
#   system/          packages of Debian 12, from the source that this machine has configured
#   run              "run PROGRAM ARGUMENT..." becomes a program of the platform
# Nothing is installed, and root is not needed. The exit code is 99 unless this is Debian on x86-64.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
platform=$1 directory=$(realpath -m "$2")
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
[ "$(uname -m)" = x86_64 ] && [ -f $keyring ] || exit 99
mirror=$(apt-get indextargets --no-release-info --format "\$(REPO_URI)" 'Component: main' \
  "Release: $(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" | sed -n 1p)
[ -n "$mirror" ] || exit 99

# debian ARCHITECTURES PACKAGE...: unpacks them into system/, through package lists of its own.
debian() (
  work=$(mktemp -d) && trap 'rm -rf "$work"' EXIT
  chmod 755 "$work" && cd "$work" && mkdir -p lists/partial cache # apt downloads as its own user
  echo "deb [arch=$1 signed-by=$keyring target=Packages] $mirror bookworm main" >sources.list
  apt=(apt-get -qq -o "APT::Architectures=$1" -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=-
    -o "Dir::State::Lists=$work/lists" -o Dir::State::Status=/dev/null -o "Dir::Cache=$work/cache")
  "${apt[@]}" --error-on=any update
  "${apt[@]}" download "${@:2}"
  for package in *.deb; do dpkg-deb -x "$package" "$directory/system"; done
)

# runtime RUNTIME-IDENTIFIER
runtime() {
  CCR_ARTIFACTS=$directory/build dotnet msbuild "$here/Runtime.proj" -restore -t:Install -v:q -nodeReuse:false \
    "-p:RuntimeIdentifier=$1" "-p:Root=$directory/dotnet" 9>&-
  chmod +x dotnet/apphost
}

# runner WORD...: writes "run". A shell starts background jobs with SIGINT ignored, and .NET would keep that.
runner() {
  printf '#!/usr/bin/env bash\nexec env --default-signal=INT %s"$@"\n' "$(printf '%q ' -u DOTNET_ROOT_X64 \
    "DOTNET_ROOT=$directory/dotnet" DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 "$@")" >run
  chmod +x run
}

musl() {
  local libraries=$directory/system/usr/lib/x86_64-linux-gnu more=$directory/system/lib/x86_64-linux-gnu
  debian amd64 musl patchelf libgcc-s1 libstdc++6 libssl3
  runtime linux-musl-x64
  system/usr/bin/patchelf --set-interpreter "$directory/system/lib/x86_64-linux-musl/libc.so" dotnet/apphost
  # libstdc++ asks for glibc's loader by this name. The apphost loads it first, so all libraries find its functions.
  gcc -shared -fPIC -nostdlib -fno-stack-protector -U_FORTIFY_SOURCE -D_GNU_SOURCE "$here/glibc_for_musl.c" \
    -o "$libraries/ld-linux-x86-64.so.2"
  system/usr/bin/patchelf --add-needed libstdc++.so.6 dotnet/apphost
  runner "LD_LIBRARY_PATH=$libraries:$more"
}

arm64() {
  debian amd64,arm64 qemu-user-static {libc6,libgcc-s1,libstdc++6,libssl3}:arm64
  mv system/usr/bin/qemu-aarch64-static . && rm -r system/usr/bin
  runtime linux-arm64
  # QEMU does not see code that is written through a second mapping, and pays for each reserved page of the heap.
  # Optimizing code again would take longer than these programs run.
  runner DOTNET_EnableWriteXorExecute=0 DOTNET_GCHeapHardLimit=40000000 DOTNET_TC_CallCounting=0 DOTNET_TieredPGO=0 \
    "$directory/qemu-aarch64-static" -cpu neoverse-n1 -L "$directory/system"
}

mkdir -p "$(dirname "$directory")"
exec 9>"$directory.lock" && flock 9
made=$({ echo "$directory" && dotnet --version && cat "$here"/{unpack.sh,Runtime.proj,glibc_for_musl.c}; } | cksum)
[ "$(cat "$directory/made" 2>/dev/null)" != "$made" ] || exit 0
rm -rf "$directory" && mkdir "$directory" && cd "$directory"
case $platform in musl) musl ;; arm64) arm64 ;; *) exit 2 ;; esac
echo "$made" >made
