#!/usr/bin/env bash
# `./ccr docs`: builds the manual and the API reference as a site with search, in artifacts/docs/site.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
artifacts=${CCR_ARTIFACTS:-$PWD/artifacts}
work=$artifacts/docs
version=2.81.0
docfx=$artifacts/docfx-$version/docfx

case "$*" in
  '' | --serve) ;;
  *) echo "./ccr docs [--serve]   builds the site in $work/site, and can serve it on localhost:8080" >&2 && exit 2 ;;
esac

# copy PATH: copies a file, and all that it links to. A directory gets a page that lists its files.
copy() {
  local target=$work/source/$1 link path
  [ ! -f "$target" ] || return 0
  mkdir -p "$(dirname "$target")"
  if [ -f "$1" ]; then cp "$1" "$target"; else list "$(dirname "$1")" >"$target"; fi
  [[ $1 == *.md ]] || return 0
  for link in $(links "$target"); do
    path=$(realpath -e --relative-to . "$(dirname "$1")/$link")
    if [ -d "$path" ]; then
      sed -i "s|]($link)|]($link/README.md)|g" "$target"
      path+=/README.md
    fi
    copy "$path"
  done
}

links() { grep -oP '\]\(\K[^)#:\s]+(?=[)#])' "$1" | sort -u; }

list() {
  local file title
  printf '# %s\n\n' "$1"
  for file in "$1"/*; do
    title=${file##*/}
    [[ $file != *.md ]] || title=$(sed -n '1s/^# //p' "$file")
    echo "- [$title](${file##*/})"
  done
}

[ -x "$docfx" ] || dotnet tool install docfx --version $version --tool-path "${docfx%/*}" >&2
rm -rf "$work"
copy README.md
cp eng/docs/docfx.json "$work"
echo "docs: building the libraries ..." >&2
eng/build.sh eng/docs/Libraries.proj -t:Collect -c Release -v q --nologo >&2

cd "$work/source"
printf -- '---\nredirect_url: README.html\n---\n' >index.md
printf '# [Manual](docs/)\n# [API](api/)\n# [Changelog](CHANGELOG.md)\n' >toc.md
# The navigation has the first link of each row of the index. Below a directory it has those of that directory's index.
rows() { sed -nE "s,^\| (\[[^]]*\])\(([^)]*)\).*,$1 \1($2\2),p" "docs/$2README.md"; }
rows '#' '' | while read -r row; do
  echo "$row"
  [[ ! $row =~ \(([a-z]+/)README\.md\)$ ]] || rows '##' "${BASH_REMATCH[1]}"
done >docs/toc.md
"$docfx" "$work/docfx.json" --logLevel warning --warningsAsErrors
echo "The site is in $work/site. Its search needs a web server: ./ccr docs --serve"
[ $# = 0 ] || exec "$docfx" serve "$work/site"
