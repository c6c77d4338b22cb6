#!/usr/bin/env bash
# api.sh [PROJECT...]: at a release, adds to the PublicAPI.Shipped.txt of each library (or of these) what is public and
# not listed yet. From then on the build fails when such a member disappears or changes. No line is ever taken out.
set -eu
cd "$(dirname "${BASH_SOURCE[0]}")/.."
[ $# -gt 0 ] || mapfile -t libraries < <(grep -rl --include='*.csproj' '<IsPackable>true' src |
  xargs grep -L '<PackAsTool>' | sort)
for project in "${libraries[@]:-$@}"; do
  shipped=$(dirname "$project")/PublicAPI.Shipped.txt
  new=$(dirname "$project")/PublicAPI.Unshipped.txt
  touch "$shipped" "$new" # a library of this release has none yet
  dotnet format analyzers "$project" --diagnostics RS0016 --severity info
  # Overrides that the compiler writes for a record may be written by hand one day: they are not held.
  lines=$(cat "$shipped" "$new" | grep -v -e '^#nullable' -e '^~override' -e '^$' | LC_ALL=C sort -u)
  printf '#nullable enable\n%s\n' "$lines" >"$shipped"
  printf '#nullable enable\n' >"$new"
  echo "$(basename "$project" .csproj): $(wc -l <<<"$lines") members are held"
done
