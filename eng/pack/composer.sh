#!/usr/bin/env bash
# composer.sh OUTDIR VERSION: the archive of src/Packages/php, for a repository of Composer's type "artifact".
set -eu
# shellcheck source=eng/pack/copy.sh
. eng/pack/copy.sh
need zip zip
enter_copy php composer.json "s/\"version\": .*/\"version\": \"$2\",/"
find . -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
archive=$target/ccr-client-$2.zip
rm -f "$archive"
find . -type f | LC_ALL=C sort | TZ=UTC zip -q -X "$archive" -@
