#!/usr/bin/env bash
# wheel.sh OUTDIR VERSION: the wheel of src/Packages/python. It is built in a copy, because setuptools writes beside
# its sources.
set -eu
[ $# = 2 ] || { echo "usage: eng/pack/wheel.sh OUTDIR VERSION" >&2 && exit 2; }

# Another Python may come first in PATH, and lack the modules of the distribution's packages.
for python in /usr/bin/python3 python3 ''; do
  [ -n "$python" ] ||
    { echo "pack: a wheel needs Python 3.11: install python3-setuptools and python3-wheel." >&2 && exit 2; }
  ! "$python" -c 'import tomllib, setuptools, wheel' 2>/dev/null || break
done

mkdir -p "$1"
target=$(cd "$1" && pwd) copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cp -R src/Packages/python/. LICENSE "$copy"
sed "s/^__version__ = .*/__version__ = \"$2\"/" src/Packages/python/ccr/__init__.py >"$copy/ccr/__init__.py"
cd "$copy"
umask 022
chmod -R u=rwX,go=rX .
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-946684800} "$python" -B -c \
  'import sys; from setuptools import build_meta; build_meta.build_wheel(sys.argv[1])' "$target" >build.log 2>&1 ||
  { cat build.log >&2 && exit 1; }
