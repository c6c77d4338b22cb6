#!/usr/bin/env bash
# build-suites.sh PROJECT...: builds these test projects, unless no source has changed since they were built.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
artifacts=${CCR_ARTIFACTS:-$PWD/artifacts}
# shellcheck source=/dev/null
. eng/changed.sh

stamp_of() { echo "$artifacts/bin/built.$(basename "$1" .csproj).stamp"; }

build_alone
changed "$artifacts/bin/built.stamp" || exit 0 # ./ccr lint has built everything
stale=()
for project; do
  ! changed "$(stamp_of "$project")" || stale+=("$project")
done
[ ${#stale[@]} != 0 ] || exit 0

echo "building ..." >&2
filter=$artifacts/suites.slnf log=$artifacts/suites.log
printf '{ "solution": { "path": "%s/Ccr.sln", "projects": [%s] } }\n' \
  "$PWD" "$(printf '"%s",' "${stale[@]}" | sed 's/,$//')" >"$filter"
eng/build.sh "$filter" -c Release -v q --nologo >"$log" 2>&1 9>&- || { cat "$log" && exit 1; }
for project in "${stale[@]}"; do touch -r "$filter" "$(stamp_of "$project")"; done
echo built
