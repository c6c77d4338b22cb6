#!/usr/bin/env bash
# debian-root.sh [COMMAND...]: runs a command in a Debian 13 system with Rails, Redmine and Laravel.
# The first run needs root, and makes that system with mmdebstrap from the mirror that this machine has configured.
# The command keeps its user, and sees this machine's network, /tmp and /var/tmp. It must start below one of those
# directories. Without a command, the script only makes the system.
set -euo pipefail
packages=(ruby-rails ruby-pg ruby-sequel ruby-delayed-job-active-record puma redmine redmine-pgsql
  php-cli php-fpm php-pgsql php-laravel-framework php-guzzlehttp-guzzle php-zip composer unzip)
# Root's tests run servers as nobody, who may have no access to the checkout.
root=/var/cache/ccr-tests/debian13-$(cksum <<<"${packages[*]}" | cut -d ' ' -f 1)

make_root() {
  local mirror
  mirror=$(apt-get indextargets --no-release-info --format "\$(REPO_URI)" 'Component: main' \
    "Release: $(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" | sed -n 1p)
  [ -n "$mirror" ] || { echo 'debian-root.sh: apt knows no mirror of Debian.' >&2 && exit 1; }
  rm -rf --one-file-system "$root.new"
  # shellcheck disable=SC2016 # mmdebstrap gives each hook the root as $1
  mmdebstrap --variant=apt --include="${packages[*]}" --dpkgopt=force-unsafe-io \
    --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    --essential-hook='echo "redmine redmine/instances/default/dbconfig-install boolean false" |
      chroot "$1" debconf-set-selections' \
    trixie "$root.new" "deb $mirror trixie main" >&2
  mv "$root.new" "$root"
}

if [ ! -d "$root" ]; then
  mkdir -p "${root%/*}"
  exec 9>"$root.lock" && flock 9
  [ -d "$root" ] || make_root
  exec 9>&-
fi
[ $# != 0 ] || exit 0

# shellcheck disable=SC2016
exec unshare --map-current-user --keep-caps --mount sh -ec '
  for directory in /dev /proc /tmp /var/tmp; do mount --rbind $directory "$0$directory"; done
  exec /usr/sbin/chroot "$0" env --chdir="$PWD" PATH=/usr/bin:/usr/sbin "$@"' "$root" "$@"
