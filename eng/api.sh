#!/usr/bin/env bash
# api.sh            lists the public members that are new since the last release in each PublicAPI.Unshipped.txt
# api.sh --release  does the same, and then moves them to PublicAPI.Shipped.txt, from which no line is ever removed
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
case "$*" in
  '' | --release) ;;
  *) echo "usage: eng/api.sh [--release]" >&2 && exit 2 ;;
esac
mapfile -t projects < <(grep -rl --include='*.csproj' '<IsPackable>true' src | xargs grep -L '<PackAsTool>' | sort)
work=$(mktemp -d)
trap 'cp -r "$work/before/." .; rm -rf "$work"' EXIT # a run that fails leaves the lists as they were
mkdir "$work/before"

# write_list FILE: the lines of the standard input, sorted.
write_list() {
  local lines
  lines=$(sed -e '/^#nullable/d' -e '/^$/d' | LC_ALL=C sort -u)
  printf '%s\n' '#nullable enable' ${lines:+"$lines"} >"$1"
}

# With empty lists, one build reports every member that is not released (RS0016).
echo '<Solution>' >"$work/libraries.slnx"
for project in "${projects[@]}"; do
  list=$(dirname "$project")/PublicAPI
  [ -f "$list.Shipped.txt" ] || write_list "$list.Shipped.txt" </dev/null
  [ ! -f "$list.Unshipped.txt" ] || cp --parents "$list.Unshipped.txt" "$work/before"
  write_list "$list.Unshipped.txt" </dev/null
  echo "<Project Path=\"$PWD/$project\" />" >>"$work/libraries.slnx"
done
echo '</Solution>' >>"$work/libraries.slnx"
if ! DOTNET_CLI_UI_LANGUAGE=en dotnet build "$work/libraries.slnx" -c Release -v q --nologo --tl:off \
  -p:RunAnalyzers=true -p:WarningsNotAsErrors=RS0016 \
  -p:EnableNETAnalyzers=false -p:EnforceCodeStyleInBuild=false >"$work/build.log" 2>&1; then
  grep -v 'warning RS0016' "$work/build.log" >&2
  exit 1
fi

for project in "${projects[@]}"; do
  list=$(dirname "$project")/PublicAPI
  sed -n "s|.*warning RS0016: Symbol '\(.*\)' is not part of .*/$(basename "$project")\]\$|\1|p" "$work/build.log" |
    write_list "$list.Unshipped.txt"
  echo "$(basename "$project" .csproj): $(($(wc -l <"$list.Unshipped.txt") - 1)) new members"
  if [ "$*" = --release ]; then
    cat "$list.Shipped.txt" "$list.Unshipped.txt" | write_list "$list.Shipped.txt"
    write_list "$list.Unshipped.txt" </dev/null
  fi
done
trap 'rm -rf "$work"' EXIT
