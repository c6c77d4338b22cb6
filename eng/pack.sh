#!/usr/bin/env bash
# `./ccr pack`: everything that users install. It builds in a folder of its own, so that programs which run from the
# ordinary build are left alone. The same commit, packed with the same tools, gives the same bytes.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
artifacts=${CCR_ARTIFACTS:-$root/artifacts}/pack
programs=(src/Tools/Manager src/Tools/Location src/Tools/Files src/Tools/Node src/Tools/Ccrctl)

usage() {
  cat <<'TEXT'
./ccr pack DIR [PART]...   makes these parts in DIR; without a PART, all but src/FOLDER and win-arm64
  nuget                    the libraries, their symbols, and the tools ccrctl, ccr-node and ccr-sidecar
  src/FOLDER               the NuGet package of this project alone
  npm, wheel, gem,         the package that joins a program in Node.js, Python, Ruby, PHP or Java to its sidecar
  composer, jar
  deb                      a Debian package with a node's three services and the sidecar, for this machine's processor
  linux-x64, linux-arm64   a tar of all programs, which need no .NET where they run
  win-x64, win-arm64       the same as a zip
TEXT
}

fail() { echo "pack: $1" >&2 && exit 2; }

need() {
  command -v "$1" >/dev/null ||
    fail "$part needs $1 (apt-get install $2). Or name only the parts that you need: ./ccr pack DIR nuget"
}

# build VERB OPTION... < PROJECTS: all projects in one build.
build() {
  printf '{ "solution": { "path": "%s/Ccr.sln", "projects": [%s] } }\n' "$root" \
    "$(sed 's/.*/"&"/' | paste -sd , -)" >"$artifacts/pack.slnf"
  CCR_ARTIFACTS=$artifacts dotnet "$1" "$artifacts/pack.slnf" -c Release -v q --nologo -p:CcrPacking=true \
    -p:UseSharedCompilation=true -nodeReuse:false "${@:2}" >&2 9>&- ||
    { echo "pack: $part could not be built; the messages stand above." >&2 && exit 1; }
}

packable() { grep -rl --include='*.csproj' '<IsPackable>true' "$@" 2>/dev/null | sort; }

precompiler() { dotnet msbuild eng/Precompiler.proj -restore -nodeReuse:false -t:Compiler -getProperty:CompilerPath; }

# publish RUNTIME: all programs around one copy of .NET, in $stage/RUNTIME.
publish() {
  local folder=$stage/$1
  [ ! -d "$folder" ] || return 0
  find "${programs[@]}" -name '*.csproj' | build publish -r "$1" --self-contained -m:1 "-p:PublishDir=$folder/" \
    -p:DisableTransitiveFrameworkReferenceDownloads=true
  # ASP.NET Core has later versions of some libraries of the node's programs. A publish would compare only file times.
  find src/Tools/Sidecar -name '*.csproj' | build publish -r "$1" --self-contained -m:1 "-p:PublishDir=$folder-sidecar/"
  cp -af "$folder-sidecar/." "$folder"
  rm -rf "$artifacts"/bin/*/"release_$1" "$folder"/*.xml
  rm -f "$folder/libcoreclrtraceptprovider.so" # optional, and linked with an LTTng that no distribution has any more
  [ "$1" = linux-x64 ] || rm -rf "$folder/jacket"
  if [ "$1" = "$(dotnet msbuild eng/Precompiler.proj -getProperty:NETCoreSdkPortableRuntimeIdentifier)" ]; then
    eng/pack/precompile.sh "$(precompiler)" "$folder" "$folder"
  fi
  find "$folder" -type f -exec chmod 644 {} +
  find "$folder" -type f ! -name '*.*' -exec chmod 755 {} +
}

# documents FOLDER RUNTIME: the manual, and the licences of Ccr and of all that comes along.
documents() {
  mkdir -p "$1/deploy"
  cp -r README.md CHANGELOG.md LICENSE docs "$1"
  find deploy -maxdepth 1 -type f -exec cp -t "$1/deploy" {} +
  eng/pack/notices.sh "$stage/$2" >"$1/THIRD-PARTY-NOTICES"
}

# settle FOLDER: neither the clock nor the checkout's umask gets into an archive.
settle() {
  chmod -R u=rwX,go=rX,a-s "$1"
  find "$1" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
}

archive() {
  local name=ccr-$version-$1
  publish "$1"
  cp -al "$stage/$1" "$stage/$name"
  documents "$stage/$name/doc" "$1"
  settle "$stage/$name"
  case $1 in
    win-*) (cd "$stage" && find "$name" | sort | zip -qX "$made/$name.zip" -@) ;;
    *) tar -C "$stage" -c --format=gnu --sort=name --owner=root:0 --group=root:0 "$name" |
      gzip -n >"$made/$name.tar.gz" ;;
  esac
}

debian() {
  local tree=$stage/deb architecture runtime size
  architecture=$(dpkg --print-architecture)
  runtime=linux-${architecture/amd64/x64}
  publish "$runtime"
  mkdir -p "$tree"/{DEBIAN,usr/bin,usr/lib/systemd/system,usr/share/ccr}
  cp -al "$stage/$runtime" "$tree/usr/lib/ccr"
  ln -s ../lib/ccr/{ccrctl,ccr-node,ccr-sidecar} "$tree/usr/bin"
  cp deploy/ccr-*.service "$tree/usr/lib/systemd/system"
  cp deploy/debian/node.json "$tree/usr/share/ccr"
  documents "$tree/usr/share/doc/ccr" "$runtime"
  cp LICENSE "$tree/usr/share/doc/ccr/copyright"
  size=$(find "$tree" -type f -printf '%s\n' | awk '{ all += $1 } END { printf "%d", all / 1024 }')
  (cd "$tree" && find usr -type f | sort | xargs md5sum >DEBIAN/md5sums)
  sed "s/@VERSION@/$version/; s/@ARCHITECTURE@/$architecture/; s/@SIZE@/$size/" deploy/debian/control \
    >"$tree/DEBIAN/control"
  install deploy/debian/{postinst,prerm,postrm} "$tree/DEBIAN"
  settle "$tree"
  dpkg-deb --root-owner-group -Zgzip -z6 --build "$tree" "$made/ccr_${version}_$architecture.deb" >/dev/null
}

case ${1:--} in -h | --help) usage && exit 0 ;; -*) usage >&2 && exit 2 ;; esac
case $1 in /*) target=$1 ;; *) target=$PWD/$1 ;; esac
shift
[ $# -gt 0 ] || set -- nuget npm wheel gem composer jar deb linux-x64 linux-arm64 win-x64
cd "$root"
for part; do
  case $part in
    nuget | npm | wheel | gem | composer | jar | linux-x64 | linux-arm64) ;;
    deb) need dpkg-deb dpkg ;;
    win-x64 | win-arm64) need zip zip ;;
    src/*) packable "$part" >/dev/null || fail "$part holds no project that makes a package." ;;
    *) usage >&2 && fail "there is no part '$part'." ;;
  esac
done
if ! mkdir -p "$target" 2>/dev/null || [ ! -w "$target" ]; then fail "cannot write to $target: name another folder."; fi

version=$(sed -n 's:.*<Version>\(.*\)</Version>.*:\1:p' eng/Common.props)
# Without a history all files are dated 2000-01-01.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 946684800)}
export SOURCE_DATE_EPOCH LC_ALL=C TZ=UTC
# shellcheck source=/dev/null
. eng/compiler-settings.sh
umask 022
# shellcheck source=/dev/null
. eng/changed.sh
build_alone
stage=$artifacts/stage made=$artifacts/stage/made
rm -rf "$stage" && mkdir -p "$made"
trap 'rm -rf "$stage"' EXIT
for part; do
  echo "pack: $part ..." >&2
  case $part in
    nuget | src/*)
      compiler=$(precompiler)
      packable "${part/#nuget/src}" | build pack "-p:PackageOutputPath=$made" "-p:CcrPrecompiler=$compiler" \
        "-p:DeterministicTimestamp=$SOURCE_DATE_EPOCH"
      ;;
    npm | wheel | gem | composer | jar) "eng/pack/$part.sh" "$made" "$version" >&2 9>&- ;;
    deb) debian ;;
    *) archive "$part" ;;
  esac
done
if [ -d "$artifacts/bin/Ccr.Artemis" ] && [ ! -e "$artifacts/obj/jacket/jacket-run" ]; then
  echo "pack: these packages cannot checkpoint programs: for that, pack on Linux x86-64 with gcc, make, libc6-dev." >&2
fi
for file in "$made"/*; do
  mv -f "$file" "$target" && echo "${target%/}/${file##*/}"
done
