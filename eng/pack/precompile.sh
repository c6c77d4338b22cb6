#!/usr/bin/env bash
# precompile.sh COMPILER FROM TO [OPTION]...: compiles ahead of time (ReadyToRun) what the programs in the folder FROM
# run at their start, and puts it into TO. That is the same folder, or one that may already have some of the results.
# eng/Package.targets explains the options.
set -euo pipefail
shopt -s nullglob
compiler=$1 from=$2 to=$3
shift 3
made=$(mktemp -d)
trap 'rm -rf "$made"' EXIT
# With several inputs in one call, the compiler ignores --opt-cross-module.
for file in "$from"/{[Cc]cr,FASTER,Microsoft.Extensions.,Npgsql,Polly,Spectre,System.CommandLine}*.dll; do
  [ "$from" = "$to" ] || [ ! -e "$to/${file##*/}" ] || continue
  "$compiler" -O --opt-async-methods:true "-r:$from/*.dll" "$@" "-o:$made/${file##*/}" "$file" \
    --opt-cross-module:System.{Private.CoreLib,Collections,Collections.Concurrent,Linq} >/dev/null
done
mkdir -p "$to"
mv -f "$made"/*.dll "$to"
