using System.Runtime.InteropServices;

namespace Ccr.TestSupport;

/// <summary>The runtime of .NET 11, from its NuGet packages. It is unpacked into artifacts/runtimes.</summary>
public static class NextRuntime
{
    /// <summary>The version of the runtime packs.</summary>
    public const string Version = "11.0.0";

    // The dotnet command finds runtimes only beside itself, so its copy cannot fall back to the installed one.
    private const string Script = """
        root=$1 version=$2 rid=$3
        mkdir -p "$root" && cd "$root" && exec 9>lock && flock 9
        [ ! -f dotnet ] || exit 0
        frameworks='Microsoft.NETCore.App Microsoft.AspNetCore.App'
        cat >packs.csproj <<END
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup>
          <ItemGroup>$(printf "<PackageDownload Include='%s.Runtime.$rid' Version='[$version]' />" $frameworks)
          </ItemGroup>
        </Project>
        END
        dotnet restore packs.csproj -nodeReuse:false -p:NuGetAudit=false \
          -p:ImportDirectoryBuildProps=false -p:ImportDirectoryPackagesProps=false 9>&-
        cache=$(dotnet nuget locals global-packages --list --force-english-output | sed 's/^.*global-packages: //')
        for name in $frameworks; do
          mkdir -p "shared/$name/$version"
          pack=$cache/$(echo "$name.Runtime.$rid" | tr A-Z a-z)/$version
          find "$pack/runtimes" -type f -exec cp -t "shared/$name/$version" {} +
        done
        mkdir -p "host/fxr/$version" && cp "shared/Microsoft.NETCore.App/$version/libhostfxr.so" "host/fxr/$version"
        chmod -R a+rX . && cp -L "$(command -v dotnet)" dotnet.new && mv dotnet.new dotnet
        """;

    /// <summary>Returns the words that run an assembly, and the .NET programs that it starts, on .NET 11.</summary>
    public static async Task<string[]> CommandAsync()
    {
        string root = Path.Combine(ThisBuild.Artifacts, "runtimes", Version);
        string processor = RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "arm64" : "x64";
        await new TestCommand("sh", "-ec", Script, "sh", root, Version, $"linux-{processor}").RunAsync();
        return
        [
            "env", $"PATH={root}:{Environment.GetEnvironmentVariable("PATH")}", $"DOTNET_ROOT={root}",
            $"DOTNET_ROOT_{processor.ToUpperInvariant()}={root}", "DOTNET_ROLL_FORWARD=Major", $"{root}/dotnet",
        ];
    }
}
