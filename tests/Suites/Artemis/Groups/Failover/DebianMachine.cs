using System.Diagnostics;
using System.Runtime.InteropServices;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Failover;

/// <summary>A Debian with systemd and its own root file system. It runs this build from the shipped units.</summary>
public sealed class DebianMachine(string name, int number) : IAsyncDisposable
{
    private const string Prelude = """
        exec 2>&1 </dev/null; set -eE; trap 'echo "failed: $BASH_COMMAND"' ERR; cd /var/lib
        soon() { local last=$((SECONDS + 120)); until "$@"; do [ $SECONDS -lt $last ] || return; sleep 0.1; done; }
        artemis() { ccrctl artemis "$@" --dir /var/lib/ccr-artemis; }
        group=/var/lib/ccr-artemis/groups/shop work=/var/lib/ccr-artemis/work/shop unit=ccr-artemis@shop
        """;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("ccr-m");
    private Process? _keeper;

    internal static string Dotnet { get; } = Path.GetFullPath(RuntimeEnvironment.GetRuntimeDirectory() + "../../..");

    internal string Name => name;

    internal string Address => $"10.0.0.{number}";

    internal string Data => $"/var/lib/ccr/data/{name}";

    /// <summary>The ID of its systemd, as seen from outside.</summary>
    internal string Init { get; private set; } = "";

    internal bool IsOn => _keeper is not null && Directory.Exists($"/proc/{Init}");

    internal async Task BootAsync()
    {
        _keeper = Shell.Start(
        [
            Path.Combine(ThisBuild.RepositoryRoot, "tests/Suites/Packaging/Packages/Machines/machine.sh"),
            _directory.FullName,
            Path.GetFullPath("../..", AppContext.BaseDirectory), ThisBuild.RepositoryRoot + "deploy", Dotnet,
            .. Directory.GetDirectories("/etc", "java-*"),
        ]);
        Task<string> console = _keeper.StandardError.ReadToEndAsync();
        Init = await _keeper.StandardOutput.ReadLineAsync() ?? throw new IOException(await console);
        await RunAsync($$"""
            mkdir -p /usr/lib/ccr /etc/ccr/artemis /etc/dotnet /opt/shop
            echo '{{Dotnet}}' >/etc/dotnet/install_location
            ln -s '{{ThisBuild.OutputOf("Ccr.Ccrctl", "ccrctl")}}'{,.dll} \
              '{{ThisBuild.OutputOf("Ccr.Ccrctl", "jacket")}}' \
              '{{ThisBuild.OutputOf("Ccr.Services.Manager", "ccr-manager")}}' \
              '{{ThisBuild.OutputOf("Ccr.Services.Location", "ccr-location")}}' /usr/lib/ccr
            ln -s /usr/lib/ccr/ccrctl /usr/bin
            cp '{{ThisBuild.RepositoryRoot}}'deploy/ccr-{manager,location,artemis@}.service /etc/systemd/system
            cp -r '{{ThisBuild.OutputOf("Ccr.Ledgers", ".")}}'/* '{{Customers.InShop("app.py")}}' /opt/shop
            useradd --system --home-dir /var/lib/ccr ccr; install -d -o ccr -g ccr /var/lib/ccr
            runuser -u ccr -- ccrctl --data {{Data}} node init {{name}}

            # The checkout may be in a home directory.
            mkdir /etc/systemd/system/ccr-.service.d
            printf '[Service]\nProtectHome=no\nPrivateTmp=no\n' >/etc/systemd/system/ccr-.service.d/checkout.conf
            """);
    }

    /// <summary>Runs commands as root, which must succeed, and returns their output.</summary>
    internal async Task<string> RunAsync(string commands)
    {
        (int code, string output) = await TryAsync(commands);
        Assert.True(code == 0, code == 0 ? "" : $"{name}: {output[^Math.Min(3000, output.Length)..]}");
        return output;
    }

    internal async Task<string> JournalAsync() => $"--- {name}\n" + (await TryAsync("""
        journalctl -o short-precise --no-hostname -u $unit -u manual | grep -v 'on client request' | tail -n 25
        tail $group/{server.log,status.json}
        """)).Output;

    public async ValueTask DisposeAsync()
    {
        if (_keeper is not null)
        {
            _keeper.StandardInput.Close();
            await _keeper.WaitForExitAsync();
            _keeper.Dispose();
        }

        _directory.Delete(recursive: true);
    }

    private async Task<(int Code, string Output)> TryAsync(string commands)
    {
        if (!IsOn)
        {
            return (1, "The machine is off.");
        }

        using Process bash = Shell.Start(
        [
            "env", "-i", "PATH=/usr/sbin:/usr/bin", "nsenter", $"--target={Init}", "--all", "bash", "-c",
            $"{Prelude}\n{commands}",
        ]);
        string output = await bash.StandardOutput.ReadToEndAsync().WaitAsync(TimeSpan.FromMinutes(5));
        await bash.WaitForExitAsync();
        return (bash.ExitCode, output.Trim());
    }
}
