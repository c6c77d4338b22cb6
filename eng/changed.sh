# Sourced by ccr and by scripts of eng, whose folder is the root of the checkout.

# changed STAMP: is any source newer than the stamp? Folders count too, so that a deleted file is noticed; what
# runs have left does not.
changed() {
  [ -f "$1" ] || return 0
  [ -n "$(find src asn1 bench demo samples tests eng Ccr.sln Directory.* global.json \
    docs/reference/ccrctl.md docs/operations/database-setup.md docs/internals/WIRE.md \
    \( -path "tests/*.md" -o -path tests/costs.tsv -o -path tests/parts.txt \) -prune \
    -o -newer "$1" -print 2>/dev/null | head -n 1)" ]
}

# build_alone: waits until nobody else builds this checkout. File 9 holds that: close it when the build is done, and
# keep it from programs that live longer. ($artifacts: where the build writes.)
build_alone() {
  mkdir -p "$artifacts/stamps"
  command -v flock >/dev/null 2>&1 || return 0
  exec 9>"$artifacts/stamps/lock"
  flock 9
}
