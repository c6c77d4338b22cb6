#!/bin/bash
# rounds.sh KIND: works round after round until the file "go" is there. Each round checks its own result, and prints its
# number; any other word, or a gap, is a fault.
# shellcheck disable=SC2317 # functions are called by the name of the kind
set -euo pipefail
trap 'echo "WRONG: line $LINENO: $BASH_COMMAND"' ERR
set -E

pipeline_begin() { expected=$(seq 60000 | cksum); }
pipeline_round() { [ "$(seq 60000 | gzip | xz -0 -T2 | xz -d | gzip -d | cksum)" = "$expected" ]; }

jobs_round() {
  local job status pids=()
  for job in 1 2 3; do
    (sleep "0.0$job" && exit "$job") &
    pids[job]=$!
  done
  for job in 1 2 3; do
    wait "${pids[job]}" || status=$?
    [ "$status" = "$job" ]
  done
  diff <(seq 100 | while read -r line; do echo "$line"; done) <(seq 100)
}

# Only children change these files, two of them the same one at once, and none holds it open for long.
files_begin() { echo 0 >count && mkdir folder0 && : >lines; }
files_round() {
  [ "$(cat count)" = $((round - 1)) ]
  [ "$(wc -l <lines)" = $((2 * round - 2)) ]
  echo "$round" | dd of=count conv=notrunc status=none
  echo one | tee -a lines >/dev/null &
  echo other | tee -a lines >/dev/null
  wait $!
  mkdir fresh
  mv "folder$((round - 1))" fresh/old
  mv fresh/old "folder$round"
  rmdir fresh
}

make_begin() {
  for part in 1 2 3; do echo "int part$part(void) { return $part; }" >"part$part.c"; done
  echo 'int part1(void), part2(void), part3(void); int main(void) { return part1() + part2() - part3(); }' >sum.c
  echo 'sum: sum.o part1.o part2.o part3.o' >Makefile
  export TMPDIR=$PWD
}
make_round() {
  make -s -j2
  ./sum
  [ "$(cksum sum)" = "${expected:=$(cksum sum)}" ]
  rm sum ./*.o
}

if declare -F "$1_begin" >/dev/null; then "$1_begin"; fi
for ((round = 1; ; round++)); do
  "$1_round"
  echo "$round"
  if [ -e go ]; then break; fi
done
if declare -F "$1_end" >/dev/null; then "$1_end"; fi
