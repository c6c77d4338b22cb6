#!/usr/bin/env bash
# precompile.sh DOTNET DIRECTORY: compiles the programs in DIRECTORY ahead of time (ReadyToRun) for arm64, against the
# installation DOTNET. Under QEMU the JIT compiler is so slow that a first request would exceed Ccr's timeouts.
set -euo pipefail
shopt -s nullglob
project=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)/Precompiler.proj
compiler=$(dotnet msbuild "$project" -restore -nodeReuse:false -t:Compiler -getProperty:CompilerPath)
references=("-r:$2/*.dll")
for framework in "$1"/shared/*/*; do references+=("-r:$framework/*.dll"); done
cd "$2"
"$compiler" --targetarch arm64 --targetos linux -O --opt-async-methods:true "${references[@]}" --out-near-input \
  --single-file-compilation --opt-cross-module:System.{Private.CoreLib,Collections,Collections.Concurrent,Linq} \
  [Cc]cr*.dll Microsoft.Extensions.*.dll Npgsql*.dll Polly.Core*.dll System.CommandLine*.dll >/dev/null
for file in *.ni.dll; do mv "$file" "${file%.ni.dll}.dll"; done
