#!/usr/bin/env bash
# Writes each library's list of public members, PublicAPI.Shipped.txt, again. Read the result with git diff.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
[ $# = 0 ] || { echo "usage: eng/api.sh" >&2 && exit 2; }
mapfile -t projects < <(
  grep -rl --include='*.csproj' '<IsPackable>true' src | xargs grep -LE '<PackAsTool>|<IncludeBuildOutput>false' | sort
)
work=$(mktemp -d)
trap 'cp -r "$work/before/." .; rm -rf "$work"' EXIT # a run that fails leaves the lists as they were
mkdir "$work/before"

# With empty lists, one build reports every public member (RS0016).
echo '<Solution>' >"$work/libraries.slnx"
for project in "${projects[@]}"; do
  list=$(dirname "$project")/PublicAPI.Shipped.txt
  [ ! -f "$list" ] || cp --parents "$list" "$work/before"
  echo '#nullable enable' >"$list"
  echo "<Project Path=\"$PWD/$project\" />" >>"$work/libraries.slnx"
done
echo '</Solution>' >>"$work/libraries.slnx"
if ! DOTNET_CLI_UI_LANGUAGE=en eng/build.sh "$work/libraries.slnx" -c Release -v q --nologo --tl:off \
  -p:RunAnalyzers=true -p:WarningsNotAsErrors=RS0016 \
  -p:EnableNETAnalyzers=false -p:EnforceCodeStyleInBuild=false >"$work/build.log" 2>&1; then
  grep -v 'warning RS0016' "$work/build.log" >&2
  exit 1
fi

for project in "${projects[@]}"; do
  list=$(dirname "$project")/PublicAPI.Shipped.txt
  sed -n "s|.*warning RS0016: Symbol '\(.*\)' is not part of .*/$(basename "$project")\]\$|\1|p" "$work/build.log" |
    LC_ALL=C sort -u >>"$list"
  echo "$(basename "$project" .csproj): $(($(wc -l <"$list") - 1)) members"
done
trap 'rm -rf "$work"' EXIT
