#!/usr/bin/env bash
# npm.sh OUTDIR VERSION: the npm archive of src/Packages/node. npm gives all files one fixed time.
set -eu
# shellcheck source=eng/pack/copy.sh
. eng/pack/copy.sh
need npm npm
enter_copy node package.json "s/\"version\": .*/\"version\": \"$2\",/"
quietly npm pack --offline --no-update-notifier --pack-destination "$target"
