# shellcheck shell=bash
# For the scripts that take OUTDIR VERSION, and build a package of src/Packages.
[ $# = 2 ] || { echo "usage: $0 OUTDIR VERSION" >&2 && exit 2; }
mkdir -p "$1"
# shellcheck disable=SC2034 # the scripts use it
target=$(cd "$1" && pwd)
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-946684800}

# need PROGRAM PACKAGE
need() {
  command -v "$1" >/dev/null || { echo "pack: this package needs the program $1: install $2." >&2 && exit 2; }
}

# enter_copy LANGUAGE FILE EDIT: goes to a temporary copy with the licence, where sed's EDIT puts the version into FILE.
enter_copy() {
  copy=$(mktemp -d)
  trap 'rm -rf "$copy"' EXIT
  cp -R "src/Packages/$1/." LICENSE "$copy"
  sed "$3" "src/Packages/$1/$2" >"$copy/$2"
  cd "$copy" || exit
  chmod -R u=rwX,go=rX .
}

# quietly COMMAND...: shows the output only after a failure.
quietly() {
  local output
  output=$("$@" 2>&1) || { echo "$output" >&2 && exit 1; }
}
