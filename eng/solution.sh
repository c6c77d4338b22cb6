#!/bin/sh
# Writes Ccr.sln again: every project of src, tests, bench, demo and samples. Run it after adding one.
set -eu
cd "$(dirname "$0")/.."
rm -f Ccr.sln
dotnet new sln --format sln -n Ccr >/dev/null
find src tests bench demo samples -name '*.csproj' 2>/dev/null | LC_ALL=C sort |
  xargs dotnet sln Ccr.sln add --include-references false >/dev/null
# The SDK adds configurations for x64 and x86, which nothing builds.
grep -v -e '|x64' -e '|x86' Ccr.sln >Ccr.sln.new && mv Ccr.sln.new Ccr.sln
