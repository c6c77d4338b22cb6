using System.Reflection.PortableExecutable;

namespace Ccr.Packages;

/// <summary>The tars and the zip.</summary>
[Trait("Category", "Long")]
public sealed class ArchiveTests : IDisposable
{
    private static readonly string[] Commands =
        ["ccr-manager", "ccr-location", "ccr-files", "ccr-node", "ccr-sidecar", "ccrctl"];

    private readonly Newcomer _user = new();

    public void Dispose() => _user.Dispose();

    [Theory]
    [InlineData("linux-x64")]
    [InlineData("linux-arm64")]
    [InlineData("win-x64")]
    public async Task An_archive_holds_all_programs_and_dotnet_for_its_system(string runtime)
    {
        string name = $"ccr-{Checkout.Version}-{runtime}";
        string parts = runtime == "linux-x64" ? Checkout.Programs : runtime;
        string archive = Path.Combine(await Checkout.PackAsync(parts), name);
        string folder = Path.Combine(_user.Home, name);
        if (runtime == "win-x64")
        {
            await System.IO.Compression.ZipFile.ExtractToDirectoryAsync($"{archive}.zip", _user.Home);
            Assert.All([.. Commands.Select(c => $"{c}.exe"), "coreclr.dll"], file =>
            {
                using PEReader program = new(File.OpenRead(Path.Combine(folder, file)));
                Assert.Equal(Machine.Amd64, program.PEHeaders.CoffHeader.Machine);
            });
        }
        else
        {
            const int ElfMachineAt = 18, X64 = 62, Arm64 = 183;
            await _user.In().RunAsync($"tar -xf '{archive}.tar.gz'");
            Assert.All([.. Commands, "libcoreclr.so"], file => Assert.Equal(
                runtime == "linux-x64" ? X64 : Arm64, File.ReadAllBytes(Path.Combine(folder, file))[ElfMachineAt]));
        }

        Assert.Equal(runtime == "linux-x64", File.Exists(Path.Combine(folder, "jacket", "jacket-run")));
        Assert.True(File.Exists($"{folder}/doc/deploy/ccr-sidecar@.service"));
        string notices = await File.ReadAllTextAsync($"{folder}/doc/THIRD-PARTY-NOTICES");
        Assert.Matches("npgsql/.*\n  PostgreSQL", notices);
        Assert.Matches("yarp.reverseproxy/.*\n  MIT", notices);
        Assert.Matches("opentelemetry.exporter.opentelemetryprotocol/.*\n  Apache-2.0", notices);
        Assert.Matches($"==== microsoft.aspnetcore.app.runtime.{runtime}/.*/THIRD-PARTY-NOTICES", notices);
    }

    [Fact]
    public async Task The_sidecar_and_a_node_commit_from_the_same_folder()
    {
        string archive = $"{await Checkout.PackAsync(Checkout.Programs)}/ccr-{Checkout.Version}-linux-x64.tar.gz";
        await _user.In("ccr").RunAsync($"tar -xf '{archive}' --strip-components 1");

        await SidecarScript.CommitAsync(_user.In(), "ccr/ccr-sidecar");
        await _user.In().RunAsync("""
            ccr/ccr-node --node tokyo --data tokyo >node.log &
            soon grep 'ccrctl --data .* status' node.log
            ccr/ccrctl --data tokyo run 'tokyo.files:alice write 100'
            """);

        Assert.Equal("100\n", await File.ReadAllTextAsync(Path.Combine(_user.Home, "tokyo", "files", "alice")));
    }

    [Fact]
    public async Task The_programs_run_precompiled_code()
    {
        string archive = $"{await Checkout.PackAsync(Checkout.Programs)}/ccr-{Checkout.Version}-linux-x64.tar.gz";
        await _user.In("ccr").RunAsync($"tar -xf '{archive}' --strip-components 1");

        await Precompiled.AssertAsync(_user, "ccr");
    }
}
