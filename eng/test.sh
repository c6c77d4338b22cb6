#!/usr/bin/env bash
# `./ccr test`: builds tests/Tools/TestRunner if it has changed, and starts it.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
artifacts=${CCR_ARTIFACTS:-$PWD/artifacts}
runner=$artifacts/bin/Ccr.TestRunner/release/Ccr.TestRunner.dll stamp=$artifacts/stamps/Ccr.TestRunner
# shellcheck source=/dev/null
. eng/changed.sh

if [[ ! -f $runner || ! -f $stamp || -n $(find tests/Tools/TestRunner -newer "$stamp") ]]; then
  (
    build_alone
    touch "$stamp.new"
    eng/build.sh tests/Tools/TestRunner -v q --nologo >"$stamp.log" 2>&1 9>&- && mv "$stamp.new" "$stamp"
  ) || { cat "$stamp.log" && printf 'The build failed.\n0 passed, 1 failed\n' && exit 1; }
fi
exec dotnet "$runner" ${1+"$@"} # for Bash 3.2, an empty "$@" is unset
