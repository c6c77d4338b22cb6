#!/usr/bin/env bash
# `./ccr bug ID`: shows a fault of tests/bugs.md. The commit before its cure is built in a temporary worktree, with
# the tests of the cure's commit on top, and the fault's test is run there: it has to fail.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
root=$PWD page=tests/bugs.md former=docs/BUGS-FOUND.md # where its rows stood before
logs=${CCR_ARTIFACTS:-$root/artifacts}/bug
unset CCR_ARTIFACTS # the worktree has its own

usage() {
  cat <<'TEXT'
./ccr bug              lists the faults of tests/bugs.md
./ccr bug ID...        shows them: their tests fail on the commit before the cure (a few minutes for each)
./ccr bug --all        shows every one that a command can show
Ends with code 0 when all were shown. Needs the whole history, not a shallow clone.
TEXT
}

fail() { echo "bug: $1" >&2 && exit 2; }

# The page's rows, cells apart by "|": id, what, how found, test, cure, shown.
rows() { sed -n 's/^| \([A-Z]*-[0-9]* |.*\) |$/\1/p' "$page"; }

list() { rows | awk -F ' [|] ' '{ printf "%-12s %s\n", $1, (length($2) > 105 ? substr($2, 1, 102) "..." : $2) }'; }

# read_row ID: sets test, cure and shown to the cells, and from them what is to be done.
read_row() {
  local row words
  row=$(rows | grep "^$1 |") || { list >&2 && fail "$page has no fault $1; its faults stand above."; }
  IFS='|' read -r _ _ _ test cure shown <<<"$row"
  shown=${shown# } settings=() taken=()
  [[ $test =~ (tests/[A-Za-z.]+)\ \`([A-Za-z0-9_]+)(\(([a-z_0-9]+)\))?\` ]] || fail "the row of $1 names no test."
  project=${BASH_REMATCH[1]} name=${BASH_REMATCH[2]} case=${BASH_REMATCH[4]}
  words=$(grep -o '`[^`]*`' <<<"$cure" | tr -d '`')
  for word in $words; do
    case $word in
      *=*) settings+=("$word") ;;
      tests | */*) taken+=("$word") ;;
    esac
  done
  commits=$(grep -xE '[0-9a-f]{7,40}' <<<"$words") ||
    commits=$(git log --reverse --format=%h -S "| $1 |" -- "$former" "$page" | head -n 1)
  [ -n "$commits" ] || fail "the row of $1 names no commit, and is in none yet."
  [ ${#taken[@]} -gt 0 ] || taken=(tests)
}

# need_history: the commits of the row have to be here.
need_history() {
  local commit
  for commit in $commits; do
    git cat-file -e "$commit^{commit}" 2>/dev/null && git cat-file -e "$commit^^{commit}" 2>/dev/null && continue
    [ "$(git rev-parse --is-shallow-repository 2>/dev/null)" != true ] ||
      fail "this clone is shallow, and commit $commit is not in it: git fetch --unshallow"
    fail "commit $commit is not here: ./ccr bug needs a clone of the whole repository."
  done
}

# prepare: the worktree becomes the commit before the cure, with what is taken from the commit of the tests.
prepare() {
  [ -e "$tree/.git" ] || git worktree add --quiet --detach "$tree" "$before" || return 1
  git -C "$tree" checkout --quiet --force "$before" && git -C "$tree" clean -fdq &&
    git -C "$tree" restore --source "$(tail -n 1 <<<"$commits")" --staged --worktree -- "${taken[@]}"
}

# build: the test's project alone, unless the fault before this one has left just that.
build() {
  local wanted="$commits ${taken[*]} $project" file
  # tests/NAME is the group NAME, wherever in tests/ it lay at that time.
  file=$(cd "$tree" && find tests -path "*/${project#tests/}/*.csproj")
  # The test may have belonged to another group then.
  [ -n "$file" ] || file=$(cd "$tree" && ls "$(dirname "$(grep -rlw --include='*.cs' "$name" tests)")"/*.csproj)
  [ -n "$file" ] || return 1
  library=$(basename "$file" .csproj)
  assembly=$(sed -n 's:.*<AssemblyName>\(.*\)</AssemblyName>.*:\1:p' "$tree/$file")
  library=$tree/artifacts/bin/$library/release/${assembly:-$library}.dll
  [ "$wanted" != "$built" ] || return 0
  built=''
  (cd "$tree" && "${compiler[@]}" dotnet build "$file" -c Release -v q --nologo -p:TreatWarningsAsErrors=false \
    -p:RunAnalyzers=false) && built=$wanted
}

# run_test: sets code. A test that waits for ever is a fault too; what old code leaves running ends with the test.
run_test() {
  local filter="FullyQualifiedName~.$name"
  [ -z "$case" ] || filter+="&DisplayName~$case"
  (cd "$tree" && exec env "${settings[@]}" timeout --kill-after 20 5m dotnet vstest "$library" \
    "--TestCaseFilter:$filter" "--logger:trx;LogFileName=bug.trx" "--ResultsDirectory:$tree/results") &
  group=$!
  wait "$group"
  code=$?
  kill -KILL -- "-$group" 2>/dev/null
  group=''
}

# show ID: says in one sentence whether the fault was shown.
show() {
  local log=$logs/$1.log why='' counters
  read_row "$1"
  case $shown in no:*) echo "$1: no command shows it: ${shown#no: }" && return 1 ;; esac
  need_history
  before=$(git rev-parse --short "$(head -n 1 <<<"$commits")^")
  echo "$1: building $project as it was before the cure ..." >&2
  rm -rf "$tree/results"
  if ! { prepare && build; } >"$log" 2>&1; then
    echo "$1: not shown: it did not build; see $log"
    return 1
  fi
  run_test >>"$log" 2>&1
  counters=$(grep -o '<Counters [^>]*' "$tree/results/bug.trx" 2>/dev/null)
  case $counters in
    *' failed="0"'*) [ "$code" = 0 ] && why="$name passed on $before" || why="the run of $name ended with code $code" ;;
    *' failed='*) ;;
    *) [ "$code" = 124 ] || why="$name did not run" ;;
  esac
  if [ -n "$why" ]; then
    echo "$1: not shown: $why; see $log"
    return 1
  fi
  why=$(sed -n '/Error Message:/{n;s/^ *//p;q}' "$log")
  [ "$code" != 124 ] || why='it waited for ever'
  echo "$1: shown: $name fails on $before, the commit before the cure: ${why:0:200}"
}

ids=()
case ${1:-} in
  '') list; exit ;;
  -h | --help) usage; exit ;;
  --all) mapfile -t ids < <(rows | grep -v '| no: [^|]*$' | cut -d ' ' -f 1) ;;
  -*) usage >&2 && exit 2 ;;
  *) ids=("$@") ;;
esac
git rev-parse --git-dir >/dev/null 2>&1 || fail "this is no git repository: ./ccr bug needs a clone with its history."
for id in "${ids[@]}"; do read_row "$id"; done

scratch=$(mktemp -d "${TMPDIR:-/tmp}/ccr-bug.XXXXXX") || exit 2
tree=$scratch/tree built='' group=''
# As in eng/build.sh, but one compiler process for all faults.
compiler=(env "TMPDIR=$scratch" DOTNET_TieredPGO=0 UseSharedCompilation=true MSBUILDDISABLENODEREUSE=1)
leave() {
  [ -z "$group" ] || kill -KILL -- "-$group" 2>/dev/null
  "${compiler[@]}" dotnet build-server shutdown --vbcscompiler >/dev/null 2>&1
  git worktree remove --force "$tree" 2>/dev/null
  rm -rf "$scratch"
  git worktree prune
}
trap leave EXIT
trap 'exit 130' INT TERM
mkdir -p "$logs"
missed=0 table=$(printf '%-12s %-10s %7s' fault result seconds)
for id in "${ids[@]}"; do
  began=$SECONDS result=shown
  show "$id" || { result='not shown' && missed=$((missed + 1)); }
  table+=$(printf '\n%-12s %-10s %7d' "$id" "$result" $((SECONDS - began)))
done
[ ${#ids[@]} = 1 ] || printf '\n%s\n\n%d shown, %d not\n' "$table" $((${#ids[@]} - missed)) "$missed"
[ "$missed" = 0 ]
