#!/usr/bin/env bash
# `./ccr native [DIR [PROJECT...]]`: the services and ccrctl as native code, which needs no .NET where it runs; or only
# these projects of src/Tools.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
artifacts=${CCR_ARTIFACTS:-$root/artifacts}
target=$(realpath -m "${1:-$artifacts/native/programs}")
projects=(Manager Location Files Node Ccrctl)
[ $# -lt 2 ] || projects=("${@:2}")
case $(uname -s)-$(uname -m) in
  Linux-x86_64) runtime=linux-x64 ;;
  Linux-aarch64) runtime=linux-arm64 ;;
  *) echo "native: on this system publish by hand: dotnet publish src/Tools/Ccrctl -p:PublishAot=true" >&2 && exit 2 ;;
esac
command -v clang >/dev/null || command -v gcc >/dev/null \
  || { echo "native: the linking is done by clang or gcc, and there is neither: install one of them." >&2 && exit 2; }

mkdir -p "$target" "$artifacts/native"
for project in "${projects[@]}"; do
  echo "native: $project ..." >&2
  dotnet publish "$root/src/Tools/$project" -c Release -o "$target" -r $runtime -p:PublishAot=true -v q --nologo \
    -p:CopyOutputSymbolsToPublishDirectory=false -p:DebugType=none \
    "-p:ArtifactsPath=$artifacts/native/build" >"$artifacts/native/publish.log" 2>&1 \
    || { cat "$artifacts/native/publish.log" >&2 && echo "native: $project cannot be published." >&2 && exit 1; }
done
echo "$target"
