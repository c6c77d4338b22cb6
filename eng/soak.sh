#!/usr/bin/env bash
# `./ccr soak`: long tests with more seeds and larger sizes, for about an hour or as asked. It adds no other test.
# Logs and counters go to artifacts/soak.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
artifacts=${CCR_ARTIFACTS:-$PWD/artifacts}
. eng/changed.sh
results=$artifacts/soak
minutes=60 only='' tests='' portion=0 portions=1
full=390 # what the whole of it takes on two processors

usage() {
  cat <<'TEXT'
./ccr soak [--minutes N] [--layer NAME] [--portion K/N] [--tests WORDS]
  --minutes N   about how long all layers together take (60), on two processors. Sizes grow with it, up to the full
                ones at 390, some six and a half hours; what does not shrink takes some 45 minutes
  --layer NAME  this layer alone, beside what other layers have left: model explorer simulator mutations log-damage
                log-space processes databases events tenants histories fuzz artemis groups doors streams
                kernel packages
  --portion K/N part K of N of the kills of --layer databases or processes, with seeds of its own: what the other
                portions left stays, so that a long run can be made piece by piece
  --tests WORDS only those tests of --layer whose names have the words, such as KillAtCall or 'victim: "osaka manager"'
For a layer in its full size: ./ccr soak --minutes 390 --layer simulator
The layer kernel starts a guest with Debian's own kernel, and ARTEMIS in it (eng/guest.sh).
With CCR_NATIVE=DIR, `processes` and `databases` attack the services in DIR (./ccr native DIR).
Ends with the line "N passed, N failed". Logs and counters go to artifacts/soak.
TEXT
}

while [ $# -gt 0 ]; do
  case $1 in
    --minutes) minutes=${2:?--minutes needs a number} && shift ;;
    --layer) only=${2:?--layer needs a name} && shift ;;
    --portion)
      [[ ${2:-} =~ ^([1-9][0-9]*)/([1-9][0-9]*)$ ]] && [ "${BASH_REMATCH[1]}" -le "${BASH_REMATCH[2]}" ] \
        || { echo "soak: --portion needs K/N, such as 3/10." >&2; exit 2; }
      portion=${BASH_REMATCH[1]} portions=${BASH_REMATCH[2]} && shift ;;
    --tests) tests=${2:?--tests needs a part of a name} && shift ;;
    -h | --help) usage && exit 0 ;;
    *) usage >&2 && exit 2 ;;
  esac
  shift
done
[[ $minutes =~ ^[1-9][0-9]*$ ]] || { echo "soak: --minutes $minutes is no number of minutes." >&2; exit 2; }

[ "$portion" = 0 ] || [ "$only" = databases ] || [ "$only" = processes ] \
  || { echo "soak: --portion goes with --layer databases or --layer processes." >&2; exit 2; }
if [ -n "$tests" ] && { [ -z "$only" ] || [ "$only" = kernel ] || [ "$portion" != 0 ]; }; then
  echo "soak: --tests goes with --layer (but kernel), and without --portion." >&2
  exit 2
fi

# part SIZE [LEAST]: of the full size what the minutes allow, and no less than a run needs.
part() {
  local size=$(($1 * minutes / full))
  echo $((size > ${2:-1} ? size : ${2:-1}))
}
# piece SIZE: the same, of one portion.
piece() { echo $((($(part "$1") + portions - 1) / portions)); }
depth=$([ "$minutes" -lt "$full" ] && echo ordinary || echo deep)

mkdir -p "$results"
[ -n "$only" ] || rm -rf "${results:?}"/*

# layer, group of tests, environment; the long layers last
layers=(
  "simulator Simulation/Simulator CCR_SIM_SEEDS=$(part 300000) CCR_SIM_NEW_SEEDS=$(part 1500)"
  "model Simulation/Model CCR_MODEL=$depth"
  "explorer Simulation/Explorer CCR_EXPLORER_DEPTH=$depth"
  "mutations Simulation/Mutations -"
  "log-damage Storage/LogDamage CCR_CRASH_STATES=$(part 1000000)"
  "log-space Storage/Log CCR_LOG_ACTIONS=$(part 5000000 200000)"
  "fuzz Core/Fuzz CCR_FUZZ_EXECUTIONS=$(part 1000000000)"
  "histories Crashes/Histories CCR_HISTORY_OPERATIONS=$(part 5000000 100000)"
  "artemis Artemis/Processes CCR_ARTEMIS_KILLS=$(part 200 4)"
  "packages Packaging/Packages -"
  "events Runtime/Events -"
  "tenants Runtime/Store -"
  "streams Artemis/Components -"
  "groups Artemis/Groups CCR_ARTEMIS_KILLS=$(part 200 4)"
  "doors Artemis/Groups CCR_ARTEMIS_STEPS=$(part 88 3)"
  "kernel Artemis/Processes -"
  "processes Crashes/NodeCrashes CCR_ATTACK_KILLS=$(piece 20000) CCR_ATTACK_PARTITIONS=$(part 240 12)"
  "databases Crashes/DatabaseCrashes CCR_DB_KILLS=$(piece 2000)"
)

target=Ccr.sln
for row in "${layers[@]}"; do
  read -r layer group _ <<<"$row"
  [ "$only" != "$layer" ] || target=$(ls "tests/Suites/${group%/*}"/*.csproj)
done
[ -z "$only" ] || [ "$target" != Ccr.sln ] || { usage >&2 && exit 2; }
for row in "${layers[@]}"; do
  read -r layer group _ <<<"$row"
  [ "${only:-$layer}" != "$layer" ] || eng/packages.sh build "${group%/*}"{,:integration,:long} >/dev/null
done
echo "building ..."
build_alone
if ! eng/build.sh "$target" -c Release -v q --nologo >"$results/build.log" 2>&1 9>&-; then
  cat "$results/build.log"
  echo "The build failed."
  echo "0 passed, 1 failed"
  exit 1
fi
exec 9>&-

passed=0 failed=0
# count PASSED FAILED: of the layer that has ended.
count() {
  passed=$((passed + $1)) failed=$((failed + $2))
  printf '%-14s %5d passed %4d failed %6d s\n' "$layer" "$1" "$2" $((SECONDS - began))
  [ "$2" = 0 ] || cat "$results/$layer.log"
}

for row in "${layers[@]}"; do
  read -r layer group setting <<<"$row"
  [ -z "$only" ] || [ "$only" = "$layer" ] || continue
  if [ "$layer" = kernel ]; then
    began=$SECONDS
    eng/guest.sh >"$results/kernel.log" 2>&1
    read -r p _ f _ < <(tail -n 1 "$results/kernel.log")
    count "$p" "$f"
    continue
  fi
  [ "$setting" = - ] && setting=''
  began=$SECONDS
  name=Ccr.${group%/*}.Tests
  # The explorer's ordinary tests, the tree of depth 3 among them, grow too.
  filter=Category=Long && [ "$layer" = explorer ] && filter=FullyQualifiedName~Core
  [ "$layer" = artemis ] && filter='FullyQualifiedName~Killed_at_random_times|FullyQualifiedName~Killed_twice_it'
  [ "$layer" = groups ] && filter='FullyQualifiedName~Killed_at_random_times|FullyQualifiedName~is_lost_or'
  [ "$layer" = doors ] && filter='FullyQualifiedName~at_whichever_step'
  [ "$layer" = log-space ] && filter='FullyQualifiedName~in_doubt_for_ever'
  [ "$layer" = events ] && filter='FullyQualifiedName~EventRunTests'
  [ "$layer" = tenants ] && filter='FullyQualifiedName~More_tenants_than_connections'
  [ "$layer" = streams ] && filter='FullyQualifiedName~HeldStreamTests'
  namespace=$(find "tests/Suites/$group" -name '*.cs' -exec sed -n 's/^namespace \(.*\);/\1/p' {} + | sort | head -n 1)
  filter="($filter)&FullyQualifiedName~${namespace%.Tests*}."
  export CCR_EVIDENCE=$results/evidence/$layer
  if [ -n "$tests" ]; then
    filter="($filter)&DisplayName~$tests"
  elif [ "$portion" = 0 ]; then
    rm -rf "$CCR_EVIDENCE"
  else
    # The first portion has the seed of an undivided run; other tests of the layer belong to that.
    if [ "$layer" = databases ]; then
      export CCR_DB_PORTION=$portion CCR_DB_SEED=$((3 * portion + 1))
      filter=FullyQualifiedName~.KillTests.Whoever kills=kills
    else
      export CCR_ATTACK_PORTION=$portion CCR_ATTACK_SEED=$((20 + 1000 * (portion - 1)))
      filter=FullyQualifiedName~RandomKillTests kills=random-kills
    fi
    rm -f "$CCR_EVIDENCE/$layer.$kills.json" "$CCR_EVIDENCE/$layer.$kills-$portion.json"
  fi
  mkdir -p "$CCR_EVIDENCE"
  rm -f "$results/$layer.trx"
  # shellcheck disable=SC2086 # a layer may have several settings
  env CCR_SOAK=1 $setting dotnet "$artifacts/bin/$name/release/$name.dll" -filterVSTest "$filter" \
    -preEnumerateTheories -noColor -result-trx "$results/$layer.trx" >"$results/$layer.log" 2>&1
  counters=$(grep -o '<Counters [^>]*' "$results/$layer.trx" 2>/dev/null)
  p=$(sed 's/.* passed="\([0-9]*\)".*/\1/' <<<"$counters")
  f=$(sed 's/.* failed="\([0-9]*\)".*/\1/' <<<"$counters")
  [ -n "$counters" ] && [ $((p + f)) -gt 0 ] || { p=0 && f=1; }
  count "$p" "$f"
done
printf '\n%d passed, %d failed\n' "$passed" "$failed"
[ "$failed" = 0 ]
