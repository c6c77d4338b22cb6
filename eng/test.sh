#!/usr/bin/env bash
# `./ccr test`: installs what the chosen groups need, builds them, and runs them. A group is a project of tests/Suites.
# The last line is "N passed, N failed", with ", N skipped" if tests could not run. In CI a skip is a failure.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
artifacts=${CCR_ARTIFACTS:-$PWD/artifacts}
. eng/changed.sh

# A pipe of the caller would reach the programs under test, and change how ARTEMIS checkpoints them.
for inherited in "/proc/$$/fd"/*; do
  descriptor=${inherited##*/}
  [ ! -p "$inherited" ] || [ "$descriptor" -le 2 ] || exec {descriptor}>&-
done

# The groups that take longest start first.
longest="Hosting.Tests Load.Tests Packages SystemTransactions.Tests Databases.Tests Processes Artemis.Tests Http.Tests"
# Their long tests time real processes, and wait half of the time. They run at the end, beside one other group.
queued="Artemis.Groups DatabaseAttack Artemis.Processes Attack Processes Histories.Tests Files.Tests"
# Its long tests run one at a time, and mostly wait. A second process runs these classes meanwhile, as GROUP@2.
halved=Hosting.Tests
second_half="MixedRelease OldStore OnePhaseRecovery Outage StandaloneRecovery Switchover Takeover TenantCallback"
# Wine is too slow on a busy machine. It runs last.
last=Windows
# Their long tests only compute, so they run at low priority and use the idle CPU time.
background=" Explorer.Tests Model Simulation.Tests Teeth.Tests "
# Their long tests start Ccr's programs many times, so they get a copy that is compiled ahead of time.
starting=" Artemis.Processes Artemis.Groups Processes Files.Tests Attack DatabaseAttack Histories.Tests "
starting+="Cluster.Tests Embedded.Tests Health.Tests Hosting.Tests Http.Tests Services.Tests "
starting+="Brokers.Tests LogDamage Contract Engines.Tests Monitoring.Tests Osi.Tests Released "
# The long run repeats their default tests with MySQL and another PostgreSQL, as GROUP@conda: see CondaServers.cs.
repeated=" Hosting.Tests SystemTransactions.Tests Databases.Tests Xa.Tests Load.Tests "
# Of Hosting.Tests it repeats only the classes that depend most on the server, unless --group names it.
repeated_classes="MariaDbDecider MariaDbMessage MySqlService OidReservation OldSnapshot Restart SessionState"
repeated_classes+=" SqlStore StoreContract Takeover"
# Their long tests run in the soak, or when --group names them.
on_request=" Teeth.Tests "
long='' only='' jobs=3 seed=${CCR_TEST_SEED:-0}

usage() {
  cat <<'TEXT'
./ccr test [--long] [--group NAME]... [--seed N|random] [--jobs N]
  --long        runs the tests that the default run leaves out: kill campaigns, exhaustive search,
                wine, packages, systemd, earlier releases, MySQL and PostgreSQL 18. Some need root
  --group NAME  only this group, a directory of tests/Suites; may be repeated
  --seed N      other seeds than the fixed ones; "random" draws N and prints it
  --jobs N      how many groups run in parallel (3)
TEXT
}

fail() { echo "test: $1" >&2 && exit 2; }

while [ $# -gt 0 ]; do
  case $1 in
    --long) long=1 ;;
    --quick) ;; # the default
    --group) only+=" ${2:?--group needs a name} " && shift ;;
    --seed) seed=${2:?--seed needs a number, or the word random} && shift ;;
    --jobs) jobs=${2:?--jobs needs a number} && shift ;;
    -h | --help) usage && exit 0 ;;
    *) usage >&2 && exit 2 ;;
  esac
  shift
done

[ "$seed" != random ] || seed=$((RANDOM * 1000 + 1))
[[ $seed =~ ^[0-9]{1,9}$ ]] || fail "--seed takes a number of at most nine digits, or the word random."
[[ $jobs =~ ^[1-9][0-9]*$ ]] || fail "--jobs takes a number above 0."
[ "$jobs" != 1 ] || halved=''
[ "$seed" = 0 ] || echo "Repeat this run with --seed $seed."
if [ -n "$long" ]; then
  results=$artifacts/test-long filter='Category=Long&Category!=Smoke&Category!=Soak'
else
  results=$artifacts/test filter='Category!=Long|Category=Smoke' # as in tests/default.runsettings
  queued='' halved='' last='' background='' starting='' repeated=''
fi

project_of() { ls "tests/Suites/$1"/*.csproj 2>/dev/null; }
has_category() { grep -rqF --include='*.cs' "\"Category\", \"$2\"" "tests/Suites/$1"; }

# has_tests GROUP: does it have tests of the kind that this run takes?
has_tests() {
  if grep -q '<LongTests>true' "$(project_of "$1")"; then
    [ -n "$long" ] || has_category "$1" Smoke
  else
    [ -z "$long" ] || has_category "$1" Long
  fi
}

for group in $only; do
  project_of "$group" >/dev/null || fail "there is no group '$group'; the groups are the directories of tests/Suites."
  has_tests "$group" || [[ $repeated == *" $group "* ]] ||
    fail "$group has $([ -n "$long" ] && echo 'no long tests' || echo 'only long tests: add --long')."
done
groups=() projects=() users=()
for group in $longest $(ls tests/Suites); do
  case " ${groups[*]} " in *" $group "*) continue ;; esac
  case ${only:-" $group "} in *" $group "*) ;; *) continue ;; esac
  [[ -z $long || -n $only || $on_request != *" $group "* ]] || continue
  project_of "$group" >/dev/null && has_tests "$group" || continue
  groups+=("$group") projects+=("$(project_of "$group")") users+=("$group" ${long:+"$group:long"})
  [ "$group" != "$halved" ] || groups+=("$group@2")
done
for group in $repeated; do
  case ${only:-" $group "} in *" $group "*) ;; *) continue ;; esac
  [[ " ${groups[*]} " == *" $group "* ]] || projects+=("$(project_of "$group")")
  users+=("$group" conda-servers)
  if [ "$group" = "${longest%% *}" ]; then groups=("$group@conda" "${groups[@]}"); else groups+=("$group@conda"); fi
done

start=$SECONDS
mkdir -p "$results" && rm -rf "${results:?}"/*
eng/packages.sh "${users[@]}" >/dev/null # the tests report what is still missing

minutes() { awk -v s="$1" 'BEGIN { printf "%.1f", s / 60 }'; }

# build: the chosen groups. The analyzers check src here, and the tests in ./ccr lint.
build() {
  local began=$SECONDS stamp
  stamp=$artifacts/bin/built.$(cksum <<<"${groups[*]}" | cut -d ' ' -f 1).stamp
  changed "$artifacts/bin/built.stamp" && changed "$stamp" || return 0
  echo "building ..."
  build_alone
  printf '{ "solution": { "path": "%s/Ccr.sln", "projects": [%s] } }\n' \
    "$PWD" "$(printf '"%s",' "${projects[@]}" | sed 's/,$//')" >"$artifacts/groups.slnf"
  mkdir -p "$artifacts/bin" && rm -f "$stamp" && touch "$stamp.new"
  CCR_UNANALYSED=1 eng/build.sh "$artifacts/groups.slnf" -c Release -v q --nologo >"$results/build.log" 2>&1 9>&- || {
    cat "$results/build.log"
    printf 'The build failed.\n0 passed, 1 failed\n'
    exit 1
  }
  mv "$stamp.new" "$stamp"
  exec 9>&-
  touch "$artifacts/bin/unanalysed.stamp" # see tests/Directory.Build.props
  echo "built in $(minutes $((SECONDS - began))) minutes"
}
build

precompiled=''
for group in "${groups[@]}"; do
  case $starting in *" $group "*) precompiled=$artifacts/precompiled ;; esac
done
if [ -n "$precompiled" ] && ! eng/precompile.sh "$artifacts/bin" "$precompiled" >"$results/precompile.log" 2>&1; then
  echo "The programs run as they are built, which is slower: see $results/precompile.log."
  precompiled=''
fi

export CCR_TEST_SEED=$((10#$seed))
# A test host that is killed at its end is missing from the CPU time.
export VSTEST_TESTHOST_SHUTDOWN_TIMEOUT=20000
# Most processes of the tests live for seconds, so the runtime spends less on compiling. This changes only their speed.
export DOTNET_EnableWriteXorExecute=0
short_lived=(env DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=2000) # hexadecimal
TIMEFORMAT='%U %S'

report() { printf '%-28s %8s %8s %8s %8s %12s\n' "$@"; }
counter() { sed -n "s/.*<Counters.* $2=\"\([0-9]*\)\".*/\1/p" "$results/$1.trx" 2>/dev/null | grep . || echo 0; }

# failures_of GROUP: each failed test in a few lines, with the start of its message and the line that failed.
failures_of() {
  awk -v group="$1" '
    /^  Failed / { print substr($0, 3); lines = 4; place = 1; next }
    /^The group ended with code/ { print group ": " $0 }
    /^  Error Message:/ { next }
    /^  Stack Trace:/ { lines = 0 }
    lines-- > 0 { print substr($0, 1, 300) }
    place && /^ +at .*Tests\.cs:line/ { sub(/.*\/tests\//, ""); print "   tests/" $0; place = 0 }
  ' "$results/$1.log"
}

# run_group NAME PREFIX...: writes NAME.log, NAME.trx, and NAME.row with "passed failed skipped seconds".
run_group() {
  local group=$1 began=$SECONDS log=$results/$1.log code=0 name built=$artifacts/bin passed failed skipped
  shift
  local -x CCR_EVIDENCE=$results/evidence/$group
  if [[ $group == *@conda ]]; then
    local -x CCR_TEST_SERVERS=conda
    local filter='(Category!=Long|Servers=All)&Servers!=MariaDB'
    [[ -n $only || $group != Hosting.Tests@* ]] ||
      filter+="&($(printf '|FullyQualifiedName~.%sTests.' $repeated_classes | cut -c 2-))"
  elif [ "$group" = "$halved" ]; then
    local filter=$filter$(printf '&FullyQualifiedName!~.%sTests.' $second_half)
  elif [ "$group" = "$halved@2" ]; then
    local filter="$filter&($(printf '|FullyQualifiedName~.%sTests.' $second_half | cut -c 2-))"
  fi
  # Idle threads that spin take the processors from the other groups. The README's program keeps the default.
  [[ $group == Load.Tests* || $group == Packages ]] || local -x DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
  name=$(basename "$(project_of "${group%@*}")" .csproj)
  case $starting in *" ${group%@*} "*) built=${precompiled:-$built} ;; esac
  {
    time "$@" timeout 60m dotnet vstest "$built/$name/release/$name.dll" "--TestCaseFilter:$filter" \
      "--logger:trx;LogFileName=$group.trx" "--ResultsDirectory:$results" >"$log" 2>&1 || code=$?
  } 2>"$results/$group.time"
  passed=$(counter "$group" passed) failed=$(counter "$group" failed)
  skipped=$(($(counter "$group" total) - passed - failed))
  if [ "$failed" = 0 ] && { [ "$code" != 0 ] || [ $((passed + skipped)) = 0 ]; }; then
    failed=1 # aborted, timed out, or nothing ran
    echo "The group ended with code $code after $passed tests." >>"$log"
  fi
  echo "$passed $failed $skipped" >"$results/$group.row"
  report "$group" "$passed" "$failed" "$skipped" "$(minutes $((SECONDS - began)))" \
    "$(minutes "$(awk '{ print $1 + $2 }' "$results/$group.time")")"
  [ "$failed" = 0 ] || failures_of "$group" # at once, because the run may be stopped before its summary
}

# run_list GROUPS PREFIX...: runs those of them that were chosen, one by one. Several of these can share a list.
run_list() {
  local group
  for group in $1; do
    case " ${groups[*]} " in *" $group "*) mkdir "$results/$group.taken" 2>/dev/null || continue ;; *) continue ;; esac
    run_group "$group" "${@:2}"
  done
}

# run_job GROUP: two halves count as one job.
run_job() {
  run_list "$1@2" "${short_lived[@]}" &
  run_group "$1" "${short_lived[@]}"
  wait $!
}

# wait_below COUNT: until fewer jobs run.
wait_below() {
  local ended i
  while [ ${#running[@]} -ge "$1" ]; do
    wait -n -p ended "${running[@]}"
    for i in "${!running[@]}"; do [ "${running[i]}" != "$ended" ] || unset "running[i]"; done
  done
}

report group passed failed skipped minutes 'CPU minutes'
run_list "$background" nice -n 10 &
run_list "$background" nice -n 10 &
running=()
for group in "${groups[@]}"; do
  case " $halved@2 $queued $last $background" in *" $group "*) continue ;; esac
  wait_below "$jobs"
  run_job "$group" &
  running+=($!)
done
for _ in ${queued:+1 2}; do
  wait_below $((jobs < 2 ? 1 : 2))
  run_list "$queued" "${short_lived[@]}" &
  running+=($!)
done
[ ${#running[@]} = 0 ] || wait "${running[@]}"
(run_list "$last" "${short_lived[@]}")
wait

passed=0 failed=0 skipped=0
for group in "${groups[@]}"; do
  read -r p f s <"$results/$group.row" || p=0 f=1 s=0
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  [ "$f" != 0 ] || continue
  printf '\n--- %s\n' "$group" && grep -v '^\s*Passed ' "$results/$group.log"
  failures_of "$group" >>"$results/failures"
done
[ ! -s "$results/failures" ] || { printf '\nFailures:\n' && cat "$results/failures"; }
if [ "$skipped" != 0 ]; then
  printf '\nSkipped tests, and the command that enables them:\n'
  sed -n 's:.*<Message>\(Needs .*\)</Message>.*:\1:p' "$results"/*.trx | sed 's/&amp;/\&/g' | sort | uniq -c
  if [ "${CI:-false}" != false ]; then
    echo "In CI a skipped test counts as failed."
    failed=$((failed + skipped)) skipped=0
  fi
fi

printf '\nFinished in %s minutes. The logs are in %s.\n' "$(minutes $((SECONDS - start)))" "${results#"$PWD/"}"
echo "$passed passed, $failed failed$([ "$skipped" = 0 ] || echo ", $skipped skipped")" | tee "$results/total"
[ "$failed" = 0 ]
