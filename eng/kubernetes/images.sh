#!/usr/bin/env bash
# images.sh NAME...: builds images with Buildah, as artifacts/images/NAME.tar. It needs root, and pulls nothing.
# The public base images are replaced by stand-ins of the same names, made of this machine's files.
#   ccr-shop, ccr     the two Dockerfiles. They are built again when their sources have changed
#   postgres, pause   stand-ins
#   NAME=DIR/APP.dll  a .NET program that is already built
set -eu
cd "$(dirname "$0")/../.."
out=${CCR_ARTIFACTS:-$PWD/artifacts}/images
mkdir -p "$out" && exec 9>"$out/lock" && flock 9
dotnet=$(dirname "$(realpath "$(command -v dotnet)")")
libraries=/usr/lib/$(uname -m)-linux-gnu
sdk=mcr.microsoft.com/dotnet/sdk:11.0 runtime=mcr.microsoft.com/dotnet/aspnet:11.0
aspnet=mcr.microsoft.com/dotnet/aspnet:11.0-noble-chiseled

# Buildah's mounts and the compiler's server end with each call.
tool() {
  unshare --pid --fork --kill-child --mount-proc \
    buildah --root "$out/storage" --runroot "$out/run" --storage-driver overlay "$@" 9>&-
}

has() { tool inspect --type image "$1" &>/dev/null; }

# new_root: an empty file system in $root, with the users of the public images.
new_root() {
  root=$out/root && rm -rf "$root" && mkdir -p "$root"/{etc,usr/{bin,sbin,lib,lib64}} && mkdir -m 1777 "$root/tmp"
  ln -s usr/{bin,sbin,lib,lib64} "$root"
  printf '%s\n' root:x:0:0::/root: app:x:1654:1654::/home/app: postgres:x:999:999::/var/lib/postgresql: \
    >"$root/etc/passwd"
  printf 'root:x:0:\napp:x:1654:\npostgres:x:999:\n' >"$root/etc/group"
}

# take PATH...: copies files, and the libraries that they need.
take() {
  {
    printf '%s\n' "$@"
    find -L "$@" -type f \( -perm -u+x -o -name '*.so*' \) -exec ldd {} + 2>/dev/null |
      grep -oP '\s\K/(usr/)?lib\S+(?= \(0x)'
  } | sed 's#^/lib#/usr/lib#' | sort -u | xargs cp -rLn --parents -t "$root"
}

# commit NAME FROM INSTRUCTION...: an image with the files of $root.
commit() {
  printf '%s\n' "FROM $2" 'COPY . /' "${@:3}" >"$out/Containerfile"
  tool build --quiet --pull-never --format docker -f "$out/Containerfile" -t "$1" "$root"
}

# The SDK is mounted into the build.
make_sdk() {
  new_root && mkdir -p "$root/root"
  commit $sdk scratch "ENV PATH=$dotnet:/usr/bin DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 NuGetAudit=false" \
    'ENV NUGET_CERT_REVOCATION_MODE=offline'
}

# Like the public images, they lack Kerberos. The chiseled one has no shell.
make_runtimes() {
  new_root && take "$libraries"/lib{ssl.so.3,stdc++.so.6,dl.so.2,pthread.so.0,rt.so.1}
  mkdir -p "$root/usr/share/dotnet" && cp -r "$dotnet"/{dotnet,host,shared} "$root/usr/share/dotnet"
  ln -s /usr/share/dotnet/dotnet "$root/usr/bin"
  commit $aspnet scratch 'ENV PATH=/usr/bin ASPNETCORE_HTTP_PORTS=8080 DOTNET_RUNNING_IN_CONTAINER=true' 'USER 1654'
  new_root && take /usr/bin/{sh,cat,sleep} && commit $runtime $aspnet 'USER 0'
}

make_postgres() {
  local programs
  programs=$(printf '%s\n' /usr/lib/postgresql/*/bin/postgres | sort -V | tail -n 1) && programs=${programs%/*}
  new_root && take /usr/bin/{sh,cat} "$programs"/{initdb,postgres,pg_ctl,psql,pg_isready} \
    /usr/share/zoneinfo/{UTC,Etc} "${programs%/bin}"/lib/{plpgsql,dict_snowball}.so "$(dirname "${programs/lib/share}")"
  install eng/kubernetes/postgres-entrypoint.sh "$root/usr/bin/docker-entrypoint.sh"
  mkdir "$root"/{run,var} && ln -s ../run "$root/var"
  commit docker.io/library/postgres:17 scratch "ENV PATH=$programs:/usr/bin"
}

# build NAME DOCKERFILE [FURTHER SOURCES]
build() {
  local sources volumes=() one
  sources=$(git ls-files -coz --exclude-standard -- Directory.\* asn1 eng/*.{props,targets} src "${@:2}" |
    sort -z | xargs -0 cat 2>/dev/null | cksum)
  [ "$(cat "$out/$1.sources" 2>/dev/null)" != "$sources" ] || return 0
  has $sdk || make_sdk
  has $runtime || make_runtimes
  for one in /usr "$dotnet" /etc/{ssl,alternatives}; do volumes+=(--volume "$one:$one:ro"); done
  tool build --pull-never --format docker --isolation chroot --network host "${volumes[@]}" \
    --volume "${NUGET_PACKAGES:-$HOME/.nuget/packages}:/root/.nuget/packages" -f "$2" -t "localhost/$1:dev" .
  save "$1" "localhost/$1:dev" && echo "$sources" >"$out/$1.sources"
}

save() { rm -f "$out/$1.tar" && tool push --quiet "$2" "docker-archive:$out/$1.tar:$2"; }

for name in "$@"; do
  case $name in
    ccr-shop) build "$name" samples/KubernetesShop/Dockerfile samples/KubernetesShop ;;
    ccr) build "$name" deploy/Dockerfile ;;
    postgres) make_postgres && save "$name" docker.io/library/postgres:17 ;;
    pause)
      new_root && take /usr/bin/sleep && commit localhost/pause:dev scratch 'ENTRYPOINT ["/usr/bin/sleep", "inf"]'
      save "$name" localhost/pause:dev
      ;;
    *=*)
      program=${name#*=} name=${name%%=*}
      has $runtime || make_runtimes
      new_root && cp -r "$(dirname "$program")" "$root/app"
      commit "localhost/$name:dev" $aspnet 'WORKDIR /app' "ENTRYPOINT [\"dotnet\", \"${program##*/}\"]"
      save "$name" "localhost/$name:dev"
      ;;
    *) sed -n '2,6s/^# //p' "$0" && exit 2 ;;
  esac
done
tool rmi --prune >/dev/null
