#!/usr/bin/env bash
# gem.sh OUTDIR VERSION: the gem of src/Packages/ruby. It is built in a copy, which gets the version and the licence.
set -eu
[ $# = 2 ] || { echo "usage: eng/pack/gem.sh OUTDIR VERSION" >&2 && exit 2; }
command -v gem >/dev/null || { echo "pack: a gem needs the program gem: install ruby." >&2 && exit 2; }

mkdir -p "$1"
target=$(cd "$1" && pwd) copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cp -R src/Packages/ruby/. LICENSE "$copy"
sed "/# eng/d; s/VERSION = .*/VERSION = \"$2\"/" src/Packages/ruby/lib/ccr/version.rb >"$copy/lib/ccr/version.rb"
cd "$copy"
chmod -R u=rwX,go=rX .
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-946684800} gem build ccr-client.gemspec >build.log 2>&1 ||
  { cat build.log >&2 && exit 1; }
mv ./*.gem "$target"
