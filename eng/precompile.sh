#!/usr/bin/env bash
# precompile.sh BUILT COPY: makes COPY a copy of the folder BUILT in which the assemblies of Ccr's programs are compiled
# ahead of time (ReadyToRun). Tests start these programs again and again, and much of a start is compiling.
# BUILT stays as it is, for packages, Windows and figures. What was compiled is kept in COPY.kept, by its checksum.
set -euo pipefail
shopt -s nullglob
cd "$(dirname "${BASH_SOURCE[0]}")/.."
built=${1:?the folder that was built} copy=${2:?the folder for its copy}
[ "$(uname -s)" = Linux ] || { echo "Precompiling needs Linux." && exit 1; } # and its Bash and GNU tools
export kept=$copy.kept compiler runtime
compiler=$(dotnet msbuild eng/Precompiler.proj -restore -nodeReuse:false -t:Compiler -getProperty:CompilerPath)
runtime=$(dotnet --list-runtimes | sed -n 's:^Microsoft.NETCore.App \(11\.[^ ]*\) \[\(.*\)\]$:\2/\1:p' | tail -n 1)

# compile "CHECKSUM  FILE"
compile() {
  local sum=${1%% *} file=${1#*  }
  [ ! -d "$kept/$sum" ] || return 0
  rm -f "$kept/$sum" && mkdir -p "$kept/$sum.$$"
  "$compiler" -O -r "$runtime/*.dll" -r "${file%/*}/*.dll" -o "$kept/$sum.$$/${file##*/}" "$file"
  mv "$kept/$sum.$$" "$kept/$sum"
}
export -f compile

mkdir -p "$kept"
programs=("$built"/Ccr.{Ccrctl,Demo,Node,Services.{Files,Location,Manager}}/release/*.dll)
# Not LibraryWorker: it starts a few times, and its libraries take twice as long to compile as all the others.
programs+=("$built"/Ccr.{Internals,Test}App/release/*.dll)
sums=$(sha256sum "${programs[@]}" </dev/null | grep -v '/System\.[A-Za-z.]*Async\.dll$' | sort -u -k 1,1) # unused, big
xargs -d '\n' -n 1 -P "$(nproc)" bash -ec "compile \"\$1\"" compile <<<"$sums"
for file in "$kept"/*; do
  grep -q "^${file##*/} " <<<"$sums" || rm -r "$file"
done

rm -rf "$copy"
cp -al "$built" "$copy"
# The build's copies of an assembly keep its name, size and time.
declare -A compiled
while read -r sum file; do
  compiled[$(find "$file" -printf '%f %s %T@')]=$kept/$sum/${file##*/}
done <<<"$sums"
for directory in "$copy"/*/release; do
  files=()
  while read -r key; do
    [ -z "${compiled[$key]:-}" ] || files+=("${compiled[$key]}")
  done < <(find "$directory" -maxdepth 1 -name '*.dll' -printf '%f %s %T@\n')
  [ ${#files[@]} = 0 ] || ln -f -t "$directory" "${files[@]}"
done
