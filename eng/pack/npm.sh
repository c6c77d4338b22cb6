#!/usr/bin/env bash
# npm.sh OUTDIR VERSION: the npm archive of src/Packages/node. It is built in a copy, which gets the version and the
# licence. npm gives all files one fixed time.
set -eu
[ $# = 2 ] || { echo "usage: eng/pack/npm.sh OUTDIR VERSION" >&2 && exit 2; }
command -v npm >/dev/null || { echo "pack: an npm archive needs the program npm: install npm." >&2 && exit 2; }

mkdir -p "$1"
target=$(cd "$1" && pwd) copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cp -R src/Packages/node/. LICENSE "$copy"
sed "s/\"version\": .*/\"version\": \"$2\",/" src/Packages/node/package.json >"$copy/package.json"
cd "$copy"
chmod -R u=rwX,go=rX .
npm pack --offline --no-update-notifier --loglevel=error --pack-destination "$target" >/dev/null
