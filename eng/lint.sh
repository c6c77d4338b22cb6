#!/usr/bin/env bash
# `./ccr lint`: formatting and analyzers for C#; clang-tidy, shellcheck, ruff, mypy, ESLint and luacheck for the rest.
# Ruby and PHP get a check of their syntax. The compilers check the Java package and the types of the npm package.
# The last line is "N passed, N failed", and counts these checks. A check that cannot run fails.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
artifacts=${CCR_ARTIFACTS:-$PWD/artifacts}
# shellcheck source=/dev/null
. eng/changed.sh
passed=0 failed=0

usage() {
  cat <<'TEXT'
./ccr lint [csharp] [c] [shell] [python] [javascript] [java] [ruby] [php] [lua]
  Without a language it checks all of them. The C, shell and Python files in eng/lint-exempt.txt are not checked.
  `dotnet format Ccr.sln` corrects the formatting of C#.
TEXT
}

# files PATTERN...: the files that are committed or could be, and are not exempt.
files() {
  local file
  git -c core.quotePath=false ls-files --cached --others --exclude-standard -- "$@" |
    grep -vxFf eng/lint-exempt.txt | sort -u | while read -r file; do [ ! -f "$file" ] || echo "$file"; done
}

# shell_files: those named *.sh, and those whose first line names a shell.
shell_files() {
  files '*.sh'
  git -c core.quotePath=false grep --untracked -nIE '^#!.*[/ ](ba|da)?sh\b' -- ':!*.sh' |
    sed -n 's/:1:#!.*//p' | grep -vxFf eng/lint-exempt.txt
}

# check NAME COMMAND...
check() {
  local name=$1 began=$SECONDS output
  shift
  if output=$("$@" 2>&1); then
    passed=$((passed + 1))
    echo "$name: passed in $((SECONDS - began)) s"
  else
    failed=$((failed + 1))
    printf '%s\n%s: FAILED\n' "$output" "$name"
  fi
}

# prepare LANGUAGE FILE...: installs the linters. Fails if there is no file to check.
prepare() {
  [ $# -gt 1 ] || { echo "$1: no file to check" && return 1; }
  eng/packages.sh "lint-$1" | sed 's/\(.*\) \(.*\)/\1 is missing: install the package \2./'
  for directory in "$artifacts"/conda/*/bin; do PATH+=:$directory; done
}

# analyze: a build of everything, in which the analyzers' warnings are errors. ./ccr test then has nothing to build.
analyze() {
  local stamp=$artifacts/bin/built.stamp
  build_alone
  mkdir -p "$artifacts/bin" && rm -f "$stamp" && touch "$stamp.new"
  eng/build.sh Ccr.sln -c Release -v q --nologo -p:RunAnalyzers=true 9>&- && mv "$stamp.new" "$stamp"
}

# check_whitespace: dotnet format takes a name without a final slash for a file, and passes if nothing matches.
check_whitespace() {
  local output
  output=$(DOTNET_CLI_UI_LANGUAGE=en dotnet format whitespace . --folder --verify-no-changes -v d \
    --include src/ tests/ bench/ demo/ samples/ 2>&1) || { echo "$output" && return 1; }
  grep -qE 'Formatted 0 of [1-9][0-9]* files' <<<"$output" || { echo "No file was checked: $output" && return 1; }
}

lint_csharp() {
  # shellcheck source=/dev/null
  . eng/compiler-settings.sh
  check "C# analyzers" analyze
  check "dotnet format whitespace" check_whitespace
}

lint_c() {
  mapfile -t found < <(files '*.c' '*.h')
  prepare c "${found[@]}" || return 0
  check clang-tidy xargs -d '\n' -P "$(nproc)" -I FILE clang-tidy --quiet FILE -- -xc -std=gnu11 -D_GNU_SOURCE \
    -iquotesrc/Artemis/jacket{,/base,/before,/hooks,/save,/restore} < <(printf '%s\n' "${found[@]}")
}

lint_shell() {
  mapfile -t found < <(shell_files)
  prepare shell "${found[@]}" || return 0
  check shellcheck shellcheck "${found[@]}"
}

lint_python() {
  local file
  mapfile -t found < <(files '*.py')
  prepare python "${found[@]}" || return 0
  check ruff ruff check --no-cache --line-length 120 --select E,F,W,I,B "${found[@]}"
  local mypy=(env MYPYPATH=src/Packages/python mypy --strict --cache-dir "$artifacts/mypy")
  check "mypy src/Packages/python" "${mypy[@]}" --package ccr
  for file in "${found[@]}"; do # one at a time: scripts in different directories may share a name
    [[ $file = tests/* || $file = src/Packages/python/* ]] || check "mypy $file" "${mypy[@]}" "$file"
  done
}

# run_from_npm PROGRAM ARGUMENT...: Debian's linters cannot parse current JavaScript, so locked versions come from npm.
run_from_npm() {
  local home=$artifacts/eslint
  if ! cmp -s eng/eslint/package-lock.json "$home/installed.json"; then
    mkdir -p "$home" && cp eng/eslint/package*.json "$home" &&
      (cd "$home" && npm ci --include=dev --ignore-scripts --no-audit --no-fund) &&
      cp eng/eslint/package-lock.json "$home/installed.json" || return
  fi
  NODE_PATH=$home/node_modules "$home/node_modules/.bin/$1" "${@:2}"
}

lint_javascript() {
  mapfile -t found < <(files '*.js' '*.mjs' '*.cjs')
  prepare javascript "${found[@]}" || return 0
  check eslint run_from_npm eslint --config eng/eslint/config.cjs --max-warnings 0 "${found[@]}"
  check tsc run_from_npm tsc --noEmit --strict --module nodenext --typeRoots "$artifacts/eslint/node_modules/@types" \
    --types node src/Packages/node/index.d.ts
}

lint_java() {
  mapfile -t found < <(files 'src/Packages/java/*.java')
  prepare java "${found[@]}" || return 0
  mkdir -p "$artifacts/javac"
  check "javac -Xlint" eng/pack/jar.sh "$artifacts/javac" 0.0.0
}

# check_ruby FILE...: ruby -w prints a warning, and still succeeds.
check_ruby() {
  local file output
  for file in "$@"; do
    output=$(ruby -wc "$file" 2>&1)
    [ "$output" = 'Syntax OK' ] || { echo "$output" && return 1; }
  done
}

lint_ruby() {
  mapfile -t found < <(files '*.rb' '*.ru' '*.gemspec')
  prepare ruby "${found[@]}" || return 0
  check "ruby -wc" check_ruby "${found[@]}"
}

lint_php() {
  mapfile -t found < <(files '*.php')
  prepare php "${found[@]}" || return 0
  check "php -l" xargs -d '\n' -n 1 php -l < <(printf '%s\n' "${found[@]}")
}

lint_lua() {
  mapfile -t found < <(files '*.lua')
  prepare lua "${found[@]}" || return 0
  check luacheck luacheck --no-color --quiet "${found[@]}"
}

[ $# != 0 ] || set -- shell python javascript java ruby php lua c csharp
for language in "$@"; do
  case $language in
    csharp | c | shell | python | javascript | java | ruby | php | lua) ;;
    -h | --help) usage && exit 0 ;;
    *) usage >&2 && exit 2 ;;
  esac
done
git rev-parse --git-dir >/dev/null || exit 2
for language in "$@"; do "lint_$language"; done
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
