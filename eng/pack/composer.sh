#!/usr/bin/env bash
# composer.sh OUTDIR VERSION: the archive of src/Packages/php, for a repository of Composer's type "artifact".
set -eu
[ $# = 2 ] || { echo "usage: eng/pack/composer.sh OUTDIR VERSION" >&2 && exit 2; }
command -v zip >/dev/null || { echo "pack: a Composer archive needs the program zip: install zip." >&2 && exit 2; }

mkdir -p "$1"
archive=$(cd "$1" && pwd)/ccr-client-$2.zip copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cp -R src/Packages/php/. LICENSE "$copy"
sed "s/\"version\": .*/\"version\": \"$2\",/" src/Packages/php/composer.json >"$copy/composer.json"
cd "$copy"
chmod -R u=rwX,go=rX .
find . -exec touch -d "@${SOURCE_DATE_EPOCH:-946684800}" {} +
rm -f "$archive"
find . -type f | LC_ALL=C sort | TZ=UTC zip -q -X "$archive" -@
