using System.Reflection.PortableExecutable;

namespace Ccr.Packages;

/// <summary>The tars and the zip.</summary>
[Trait("Category", "Long")]
public sealed class ArchiveTests : IDisposable
{
    private static readonly string[] Commands = ["ccr-manager", "ccr-location", "ccr-files", "ccr-node", "ccrctl"];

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
        Assert.Matches("npgsql/.*\n  PostgreSQL", await File.ReadAllTextAsync($"{folder}/doc/THIRD-PARTY-NOTICES"));
    }
}
