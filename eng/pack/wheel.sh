#!/usr/bin/env bash
# wheel.sh OUTDIR VERSION: the wheel of src/Packages/python.
set -eu
# shellcheck source=eng/pack/copy.sh
. eng/pack/copy.sh

# Another Python may come first in PATH, and lack the modules of the distribution's packages.
for python in /usr/bin/python3 python3 ''; do
  [ -n "$python" ] ||
    { echo "pack: a wheel needs Python 3.11: install python3-setuptools and python3-wheel." >&2 && exit 2; }
  ! "$python" -c 'import tomllib, setuptools, wheel' 2>/dev/null || break
done

enter_copy python ccr/__init__.py "s/^__version__ = .*/__version__ = \"$2\"/"
umask 022
quietly "$python" -B -c 'import sys; from setuptools import build_meta; build_meta.build_wheel(sys.argv[1])' "$target"
