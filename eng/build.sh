#!/usr/bin/env bash
# build.sh ARGUMENTS: `dotnet build`, with one compiler process for all projects. Where none is kept running, each
# project would start its own, and the starts take most of the time. This one listens in a folder of its own, so that
# another build's is neither used nor ended, and ends with the build.
set -u
. "$(dirname "${BASH_SOURCE[0]}")/compiler-settings.sh"
parent=${TMPDIR:-/tmp}
[ ${#parent} -le 40 ] || parent=/tmp # the path of its socket may have 103 bytes, and macOS has a long TMPDIR
scratch=$(mktemp -d "$parent/ccr-build.XXXXXX") || exit 2
own=(env "TMPDIR=$scratch" UseSharedCompilation=true MSBUILDDISABLENODEREUSE=1)
trap '"${own[@]}" dotnet build-server shutdown --vbcscompiler >/dev/null 2>&1; rm -rf "$scratch"' EXIT
# One more worker than cores, because a worker only waits while the compiler or make runs.
"${own[@]}" dotnet build "-m:$(($(getconf _NPROCESSORS_ONLN) + 1))" "$@"
