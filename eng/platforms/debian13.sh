#!/usr/bin/env bash
# debian13.sh COMMAND...: runs a command, and all that it starts, on Debian 13's glibc. It needs root.
# The library covers the system's own only in a private mount namespace. Without a command, the script fetches it.
set -eu
eng=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
package=${CCR_ARTIFACTS:-${eng%/*}/artifacts}/debian/trixie-libc6
libraries=/usr/lib/x86_64-linux-gnu

if [ $# = 0 ]; then
  "$eng/debian-package.sh" trixie libc6 "$package"
  version=$("$0" getconf GNU_LIBC_VERSION)
  [ "$version" = 'glibc 2.41' ] || { echo "debian13.sh: programs get $version, and not 2.41." && exit 1; }
  exit 0
fi

# shellcheck disable=SC2016
exec unshare --mount sh -ec 'mount -t overlay overlay -o "lowerdir=$0$1:$1" "$1"; shift; exec "$@"' \
  "$package" "$libraries" "$@"
