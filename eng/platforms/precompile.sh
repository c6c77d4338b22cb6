#!/usr/bin/env bash
# precompile.sh DOTNET DIRECTORY: compiles the programs in DIRECTORY ahead of time (ReadyToRun) for arm64, against the
# installation DOTNET. Under QEMU the JIT compiler is so slow that a first request would exceed Ccr's timeouts.
set -euo pipefail
eng=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
compiler=$(dotnet msbuild "$eng/Precompiler.proj" -restore -nodeReuse:false -t:Compiler -getProperty:CompilerPath)
references=()
for framework in "$1"/shared/*/*; do references+=("-r:$framework/*.dll"); done
"$eng/pack/precompile.sh" "$compiler" "$2" "$2" --targetarch arm64 --targetos linux "${references[@]}"
