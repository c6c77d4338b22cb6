using System.Runtime.InteropServices;

namespace Ccr.Packages.Machines;

/// <summary>A Debian of its own, called Tokyo.example.com, with systemd and this checkout: see machine.sh.</summary>
internal sealed class ThrowawayMachine(DirectoryInfo folder, TestProcess keeper, Shell root) : IAsyncDisposable
{
    /// <summary>Where .NET is installed, here and there.</summary>
    public static string Dotnet { get; } = Path.GetFullPath(RuntimeEnvironment.GetRuntimeDirectory() + "../../..");

    /// <summary>Boots one, which sees these folders, too.</summary>
    public static async Task<ThrowawayMachine> BootAsync(params string[] shared)
    {
        DirectoryInfo folder = TestFolder.Create();
        string[] words =
        [
            Path.Combine(Checkout.Root, "tests/Suites/Packaging/Packages/Machines/machine.sh"),
            folder.FullName, Checkout.Root, Checkout.Artifacts, Checkout.NuGetCache, Dotnet, .. shared,
        ];
        TestProcess keeper = new TestCommand(words) { Pipes = Pipes.All }.Start();
        string? first = await keeper.ReadLineAsync();
        ThrowawayMachine machine = new(folder, keeper, new Shell(Checkout.Root,
            "-i", $"PATH=/usr/local/bin:/usr/sbin:/usr/bin:{Dotnet}", "HOME=/var/tmp", "LANG=C.UTF-8",
            "DOTNET_NOLOGO=1", "DOTNET_CLI_TELEMETRY_OPTOUT=1", "DOTNET_GENERATE_ASPNET_CERTIFICATE=false",
            "DOTNET_TieredPGO=0", "MSBUILDDISABLENODEREUSE=1", $"CCR_ARTIFACTS={Checkout.Artifacts}",
            $"NUGET_PACKAGES={Checkout.NuGetCache}", $"RestoreSources={Checkout.NuGetCache}", "NuGetAudit=false",
            "RunAnalyzers=false", "nsenter", $"--target={first}", "--all"));
        if (first is null)
        {
            await machine.DisposeAsync();
            await keeper.Drained;
            Assert.Fail($"The machine did not boot:\n{keeper.Error}");
        }

        return machine;
    }

    /// <summary>What the commands print, typed by root in the checkout; they have to succeed.</summary>
    public async Task<string> RunAsync(string commands)
    {
        (int code, string printed) = await root.TryAsync(commands);
        string journal = code == 0 ? "" : (await root.TryAsync("journalctl -n 30 -u 'ccr-*'")).Printed;
        Assert.True(code == 0, $"{commands}\nended with code {code}:\n{printed}\n{journal}");
        return printed;
    }

    /// <summary>The three services run as the user ccr, start with the machine, and commit an action.</summary>
    public Task<string> CommitAsync(string step) => RunAsync($"""
        for unit in ccr-manager ccr-location ccr-files; do
          systemctl is-active $unit
          systemctl is-enabled $unit
          [ "$(ps -o user= $(systemctl show -P MainPID $unit))" = ccr ]
        done
        soon /usr/lib/ccr/ccrctl --data /var/lib/ccr/tokyo run 'tokyo.files:{step}'
        """);

    public async ValueTask DisposeAsync()
    {
        keeper.Input.Close();
        await keeper.Exited;
        keeper.Dispose();
        folder.Delete(recursive: true);
    }
}
