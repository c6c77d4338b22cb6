#!/usr/bin/env bash
# notices.sh FOLDER: prints the copyright and licence of each NuGet package that the programs in FOLDER carry.
set -euo pipefail
cache=$(DOTNET_CLI_UI_LANGUAGE=en dotnet nuget locals global-packages --list | sed -n 's/^global-packages: //p')
mapfile -t packages < <(
  sed -nE 's/^ *"path": "(.*)",.*/\1/p; s/^ *"runtimepack\.([^"]*)": \{.*/\L\1/p' "$1"/*.deps.json | sort -u)

echo "These programs contain the following works of others."
for package in "${packages[@]}"; do
  printf '\n%s\n' "$package"
  sed -nE 's/.*<(copyright|license|licenseUrl)( [^>]*)?>([^<]*)<.*/  \3/p' "$cache/$package"/*.nuspec
done

# Many packages bring the same text: each is printed once.
cd "$cache"
find -H "${packages[@]}" -maxdepth 1 -type f \( -iname 'license*' -o -iname '*notices*' \) -exec sha256sum {} + |
  sort | uniq -w 64 | while read -r _ file; do
  printf '\n==== %s\n\n' "$file"
  cat "$file"
done
