#!/usr/bin/env bash
# net11.sh COMMAND...: runs a command with a dotnet that has only the runtime 11. The installed SDK runs on that too.
# Without a command, it copies the build to artifacts/net11, with the libraries of net11/Libraries.proj.
set -eu
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
artifacts=${CCR_ARTIFACTS:-${here%/eng/*}/artifacts}
version=11.0.0
root=$artifacts/runtimes/$version
case $(uname -m) in aarch64) processor=arm64 ;; *) processor=x64 ;; esac

# The dotnet command finds runtimes only beside itself, so its copy cannot fall back to the installed one.
unpack_runtime() {
  local frameworks=(Microsoft.NETCore.App Microsoft.AspNetCore.App) installed cache name pack
  mkdir -p "$root" && cd "$root" && exec 9>lock && flock 9
  [ ! -e sdk ] || return 0
  cat >packs.csproj <<END
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup>
  <ItemGroup>
    $(printf "<PackageDownload Include='%s.Runtime.linux-$processor' Version='[$version]' />" "${frameworks[@]}")
  </ItemGroup>
</Project>
END
  dotnet restore packs.csproj -nodeReuse:false -p:NuGetAudit=false \
    -p:ImportDirectoryBuildProps=false -p:ImportDirectoryPackagesProps=false 9>&- >&2
  cache=$(dotnet nuget locals global-packages --list --force-english-output | sed 's/^.*global-packages: //')
  for name in "${frameworks[@]}"; do
    mkdir -p "shared/$name/$version"
    pack=$name.Runtime.linux-$processor
    find "$cache/${pack,,}/$version/runtimes" -type f -exec cp -t "shared/$name/$version" {} +
  done
  mkdir -p "host/fxr/$version" && cp "shared/Microsoft.NETCore.App/$version/libhostfxr.so" "host/fxr/$version"
  installed=$(realpath "$(command -v dotnet)")
  cp "$installed" dotnet && chmod -R a+rX .
  ln -sf "${installed%/*}"/{packs,sdk-manifests,templates} .
  # The SDK starts the dotnet beside its real path, so a symbolic link would lead back to .NET 10.
  rm -rf sdk.new
  cp -al "${installed%/*}/sdk" sdk.new 2>/dev/null || { rm -rf sdk.new && cp -R "${installed%/*}/sdk" sdk.new; }
  mv sdk.new sdk
}

# The programs stay as they were compiled, as Ccr's packages do in an application that has newer libraries.
copy_build() {
  local libraries=$root/libraries directory file
  rm -rf "$libraries" "$artifacts/net11"
  dotnet msbuild "$here/net11/Libraries.proj" -restore -t:Collect -p:Destination="$libraries" -v:q -nodeReuse:false
  cp -al "$artifacts/bin" "$artifacts/net11"
  for directory in "$artifacts"/net11/*/release; do
    for file in "$libraries"/{Microsoft.EntityFrameworkCore*,Microsoft.Data.Sqlite,MySqlConnector,Npgsql*}.dll; do
      [ ! -f "$directory/${file##*/}" ] || ln -f "$file" "$directory"
    done
  done
}

[ -e "$root/sdk" ] || (unpack_runtime)
if [ $# = 0 ]; then
  copy_build
  exit 0
fi

exec env PATH="$root:$PATH" DOTNET_ROOT="$root" "DOTNET_ROOT_${processor^^}=$root" DOTNET_ROLL_FORWARD=Major \
  CCR_TEST_RUNTIME=$version "$@"
