#!/usr/bin/env bash
# packages.sh USER...: installs what these users of eng/test-packages.txt lack, by apt-get. An ordinary user is asked
# first. On macOS and Fedora it only prints the command. It must run with Bash 3.2, which macOS has.
# Prints what is still missing, a line each: "program package".
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
artifacts=${CCR_ARTIFACTS:-$PWD/artifacts}
log=$artifacts/install.log

# Distributions keep servers outside a user's PATH. Prerequisites.cs searches the same directories.
for directory in /usr/sbin /sbin /usr/libexec /usr/lib/postgresql/*/bin /usr/pgsql-*/bin \
  {/opt/homebrew,/usr/local}/{bin,opt/postgresql@*/bin}; do
  PATH+=:$directory
done

# conda_file PROGRAM conda:PACKAGE: where that program is installed.
conda_file() {
  local package=${2#conda:}
  case $1 in */*) echo "$artifacts/conda/$1" ;; *) echo "$artifacts/conda/${package%=*}/bin/$1" ;; esac
}

# on_path PROGRAM: a Node.js before 26 does not count, nor does its npm.
on_path() {
  case $1 in node | npm) [ "$(node -p 'parseInt(process.versions.node) >= 26' 2>&1)" = true ] || return 1 ;; esac
  command -v "$1" >/dev/null 2>&1
}

# missing USER...: the rows of these users whose program or file is not there.
missing() {
  local program package users user
  while read -r program package users; do
    case $program in '' | '#'*) continue ;; /*) [ -e "$program" ] && continue ;; esac
    case $package in conda:*) [ -e "$(conda_file "$program" "$package")" ] && continue ;; esac
    for user in "$@"; do
      case " $users " in *" $user "*) on_path "$program" || echo "$program $package"; break ;; esac
    done
  done <eng/test-packages.txt
}

# get ARGUMENTS: apt-get, which waits while another package manager is at work, as after the start of a new machine. It
# waits for one of its locks by itself; for the others it is asked again.
get() {
  local last=$((SECONDS + ${CCR_APT_WAIT_S:-900})) said='' code
  while :; do
    $as_root env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=5 "$@" >"$log" 2>&1 &&
      return
    code=$?
    grep -qiE 'could not get lock|unable to (lock|acquire)' "$log" && [ $SECONDS -lt $last ] || return $code
    [ -n "$said" ] || echo "waiting for the package manager: $(grep -m 1 -oiE 'could not get lock.*' "$log")" >&2
    said=1
    sleep 2
  done
}

# may_install COMMAND: sets as_root. Without a terminal nobody can agree, so sudo is not used.
may_install() {
  local answer
  as_root=''
  [ "$(id -u)" != 0 ] || return 0
  as_root=sudo
  [ -t 0 ] && command -v sudo >/dev/null 2>&1 || return 1
  printf 'Run "%s"? [y/N] ' "$1" >&2
  read -r answer
  case $answer in [yY] | [yY][eE][sS]) sudo true ;; *) return 1 ;; esac
}

# advise COMMAND COLUMN PACKAGE...: one command for these Debian packages, by a column of eng/package-names.txt.
advise() {
  local names
  names=$(awk -v column="$2" -v wanted=" ${*:3} " \
    '!/^#/ && index(wanted, " " $1 " ") && $column != "-" && !seen[$column]++ { printf " %s", $column }' \
    eng/package-names.txt)
  [ -z "$names" ] || echo "Some programs are missing. To install them, run: $1$names" >&2
}

# install_debian PACKAGE...: one package that this distribution lacks does not keep the others out.
install_debian() {
  local install=(install -y --no-install-recommends) package
  get "${install[@]}" "$@" || { get update && get "${install[@]}" "$@"; } || for package in "$@"; do
    get "${install[@]}" "$package" || echo "$package was not installed: $(grep -m 1 '^E:' "$log")" >&2
  done
  rm -f "$artifacts"/bin/built*.stamp # with a C compiler, the build makes more
}

# install_conda PROGRAM conda:PACKAGE. Root's tests run servers as nobody, who may have no access to the checkout. So
# root installs a server under /var/cache, and the checkout gets a link.
install_conda() {
  local package=${2#conda:} prefix packages
  IFS=, read -ra packages <<<"$package"
  prefix=$(conda_file "$@")
  [ ! -e "$prefix" ] || return 0 # it came with another program of its package
  prefix=${prefix%/bin/*}
  if [[ $1 == */* && $(id -u) == 0 ]]; then
    mkdir -p "$artifacts/conda" && rm -rf "$prefix" && ln -s "/var/cache/ccr-tests/${1%%/*}" "$prefix"
    [ ! -e "$artifacts/conda/$1" ] || return 0
    prefix=$(readlink "$prefix")
  fi
  echo "installing from conda-forge: $package" >&2
  (umask 022 && micromamba create -y -q -p "$prefix" -c conda-forge "${packages[@]}") >"$log" 2>&1 </dev/null ||
    echo "$package was not installed: $(tail -n 1 "$log")" >&2
}

mkdir -p "$artifacts"
[ $# != 0 ] || exit 0
debian=()
for package in $(missing "$@" | awk '$2 !~ /^conda:/ { print $2 }' | sort -u); do debian+=("$package"); done
if [ ${#debian[@]} = 0 ]; then
  :
elif [ "$(uname -s)" = Darwin ]; then
  advise 'brew install' 3 "${debian[@]}"
elif command -v apt-get >/dev/null 2>&1; then
  command="sudo apt-get install --no-install-recommends ${debian[*]}"
  if may_install "$command"; then
    echo "installing: ${debian[*]}" >&2
    install_debian "${debian[@]}"
  else
    echo "Some programs are missing. To install them, run: $command" >&2
  fi
elif [ "$*" = build ]; then
  : # the jacket is optional, and the command for the tests names its packages
elif command -v dnf >/dev/null 2>&1; then
  advise 'sudo dnf install' 2 "${debian[@]}"
else
  echo "Some programs are missing. Debian has them in these packages: ${debian[*]}" >&2
fi
missing "$@" | grep ' conda:' | while read -r program package; do install_conda "$program" "$package"; done
missing "$@"
