using System.Diagnostics;
using Ccr.Artemis.Groups.Doors;
using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.Artemis.Tests.Groups.Support;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>
/// Ordinary services under 'artemis up', with customers. Each tier is killed during a large download. Then the primary
/// is lost, comes back, and gets the service again. No confirmed order may be lost or repeated.
/// </summary>
[Trait("Category", "Long")]
public sealed class JourneyTests : IAsyncLifetime
{
    private const string Caddy = "caddy-2/bin/caddy", PostgreSql = "postgresql-18/bin/postgres";
    private const int CustomerCount = 3;

    private readonly Work _work = new();
    private Cluster _cluster = null!;
    private Customers? _customers;

    private static string Proxy =>
        $"{Shell.Line(Prerequisites.Find(Caddy))} reverse-proxy --from :8080 --to 127.0.0.1:8000 2>/dev/null";

    [Fact]
    [Needs("node")]
    public Task Node_with_SQLite() => TravelAsync($"exec {Ledgers.Node} 8080 sqlite", "node");

    [Fact]
    [Needs(Ledgers.JavaProgram)]
    public Task Java_with_virtual_threads() => TravelAsync($"exec {Ledgers.Java}", "java");

    [Fact]
    [Needs($"node {Caddy} {Ledgers.ValkeyProgram}")]
    public Task Caddy_Node_and_Valkey() => TravelAsync(
        $"""
        {Ledgers.Valkey()}
        {Ledgers.Node} 8000 valkey &
        {Ledgers.AwaitPort(8000)}
        exec {Proxy}
        """,
        "valkey-server", "node", "caddy");

    [Fact]
    [Needs($"{Caddy} {PostgreSql}")]
    public Task Caddy_ASP_NET_Core_and_PostgreSQL() => TravelAsync(
        $"""
        PATH={Shell.Line(Path.GetDirectoryName(Prerequisites.Find(PostgreSql))!)}:$PATH
        initdb -D db -U shop -A trust --no-sync >/dev/null
        echo 'CREATE TABLE orders (id text, number serial)' | postgres --single -D db postgres >/dev/null
        postgres -D db -k "$PWD" -c listen_addresses=127.0.0.1 &
        until pg_isready -q -h 127.0.0.1 -U shop; do sleep 0.2; done
        {Ledgers.Dotnet} --Listen=http://127.0.0.1:8000 '--Database=Host=127.0.0.1;Username=shop;Database=postgres' &
        {Ledgers.AwaitPort(8000)}
        exec {Proxy}
        """,
        "postgres", "dotnet", "caddy");

    public async ValueTask InitializeAsync()
    {
        NamedFiles.SetRights(_work.Folder, 0x1ED);
        _cluster = await Cluster.MakeAsync(_work.Folder, TimeSpan.Zero);
    }

    public ValueTask DisposeAsync()
    {
        _customers?.Dispose();
        _cluster.Dispose();
        _work.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <param name="script">It ends with the program that listens at port 8080.</param>
    /// <param name="tiers">The names of the executables.</param>
    private async Task TravelAsync(string script, params string[] tiers)
    {
        (WorldMachine tokyo, WorldMachine osaka, WorldMachine kyoto) =
            (_cluster.Primary, _cluster.Backup, _cluster.Witness);
        await Task.WhenAll(new[] { tokyo, osaka, kyoto }.Select(_cluster.StartNodeAsync));
        _ = kyoto.CcrctlAsync("artemis", "witness", "--listen", $"{kyoto.Address}:7403");
        Up(osaka, script);
        Up(tokyo, script);
        await tokyo.RunAsync($$"""
            for _ in {1..900}; do
                read -r id _ 2>&- <{{Shell.Line(tokyo.Mounted)}}/groups/shop/member
                grep -sq ':1F90 0*:0000 0A' /proc/$id/net/tcp{,6} && exit; sleep 0.2
            done; exit 1
            """);

        // The first checkpoint can hold a response for longer than Node.js keeps its connection alive.
        Assert.True(await tokyo.ArtemisAsync("status", "--wait", "3min") == 0, _cluster.Said);
        _customers = new Customers(_cluster.World.Entry, _cluster.Address, Cluster.Port, CustomerCount, 1);
        await IsProtectedAsync(tokyo);
        foreach (string tier in tiers)
        {
            await KillDuringDownloadAsync(tokyo, tier);
            await IsProtectedAsync(tokyo);
        }

        Assert.True(_customers.Unknown.Length == 0, $"{string.Join(", ", _customers.Unknown)}\n{_cluster.Said}");
        await tokyo.UnplugAsync();
        await tokyo.PowerOffAsync();
        await ServesAsync();
        await tokyo.PowerOnAsync();
        await _cluster.StartNodeAsync(tokyo);
        Up(tokyo, script);
        await IsProtectedAsync(osaka);
        Assert.True(await osaka.ArtemisAsync("switchover") == 0, _cluster.Said);
        await IsProtectedAsync(tokyo);

        Assert.Empty(await _customers.SettleAsync(CancellationToken.None).WaitAsync(Doored.Patience));
    }

    /// <summary>The timers suit a busy machine.</summary>
    private void Up(WorldMachine machine, string script) => _ = machine.CcrctlAsync(
        "artemis", "up", "--dir", machine.Mounted, "--group", WorldMachine.GroupName, "--listen",
        $"{machine.Address}:7403", "--backup", "osaka", "--witness", "kyoto", "--take-over", "8s", "--alone-after",
        "30s", "--address", _cluster.Address, "--door", $"{_cluster.Address}:{Cluster.Port}=8080", "--files", ".",
        "--", "bash", "-ec", script);

    private async Task KillDuringDownloadAsync(WorldMachine machine, string tier)
    {
        using Process client = Shell.Start(
        [
            .. _cluster.World.Entry, "/usr/bin/python3", Ledgers.PathOf("download.py"),
            $"http://{_cluster.Address}:{Cluster.Port}/export",
        ]);
        try
        {
            await SaysAsync("under way");
            await ServesAsync();
            await machine.RunAsync(
                $"read -r id _ <{Shell.Line(machine.Mounted)}/groups/shop/member; "
                + "for one in $(ls /proc | grep '^[0-9]' | sort -n); do "
                + $"[[ /proc/$one/ns/pid -ef /proc/$id/ns/pid && $(readlink /proc/$one/exe) == */{tier} ]] "
                + "&& kill -KILL $one && exit; done; exit 1");
            await ServesAsync();
            client.StandardInput.Close();
            await SaysAsync("complete");
        }
        finally
        {
            client.Kill();
        }

        async Task SaysAsync(string line)
        {
            if (await client.StandardOutput.ReadLineAsync().WaitAsync(3 * Doored.Patience) != line)
            {
                Assert.Fail($"The download at {tier}: {await client.StandardError.ReadToEndAsync()}\n{_cluster.Said}");
            }
        }
    }

    /// <summary>More is answered than can have been on its way.</summary>
    private Task ServesAsync()
    {
        int goal = _customers!.Answered + (3 * CustomerCount);
        return _cluster.UntilAsync(() => _customers.Answered > goal, "the shop serves its customers");
    }

    private async Task IsProtectedAsync(WorldMachine primary)
    {
        await ServesAsync();
        Assert.True(await primary.ArtemisAsync("status", "--wait", "3min") == 0, _cluster.Said);
    }
}
