using Ccr.Ccrctl;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A server of its own, whose asynchronous standby "replica" streams through <see cref="Link"/>.</summary>
public abstract class StandbyTest(Servers servers, ITestOutputHelper output)
    : MessagesTest(servers, output), IAsyncLifetime
{
    /// <summary>With it, no standby is left out while a test runs, however slow the machine is.</summary>
    protected const int Endless = 1_000;

    private PostgreSqlStandby? _standby;

    protected PostgreSqlCluster Primary { get; private set; } = null!;

    protected TcpProxy Link { get; private set; } = null!;

    async ValueTask IAsyncLifetime.InitializeAsync()
    {
        Primary = await PostgreSqlCluster.StartNewAsync("fsync=off", "wal_keep_size=64MB");
        Link = new TcpProxy(Primary.Port);
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        Link.Heal();
        await StopReplicasAsync();
        Link.Dispose();
        await (_standby?.DisposeAsync() ?? default);
        await Primary.DisposeAsync();
        Dispose();
    }

    /// <summary>SQL that leaves a message for a sweep, as a process that has ended does.</summary>
    protected static string WaitingMessage(string body, string retryAt) => $"""
        INSERT INTO ccr.outbox (application, id, destination, headers, body, action, origin, created_at, retry_at)
        SELECT application, '{body}', 'shipping', json_build_object(), '{body}', '', origin, '2020-01-01', {retryAt}
        FROM ccr.outbox_servers WHERE origin <> ''
        """;

    /// <summary>Returns when the standby has reported its position.</summary>
    protected async Task FollowAsync(string? slot = null)
    {
        _standby = await PostgreSqlStandby.StartAsync(Primary, "replica", Link.Port, slot);
        await CaughtUpAsync();
    }

    protected Task CaughtUpAsync() => Until.TrueAsync(
        async () => await Primary.ScalarAsync(
            "SELECT replay_lsn >= pg_current_wal_flush_lsn() FROM pg_stat_replication") == "True",
        "the standby has everything", 60_000);

    /// <summary>What is still on the link is lost.</summary>
    protected async Task FailOverAsync()
    {
        Link.Shut();
        await Primary.KillAsync();
        await _standby!.DisconnectAsync();
        await _standby.FailOverAsync();
    }

    /// <summary>Starts a replica whose log is in the first database.</summary>
    protected async Task<CcrRuntime> StartShopAsync(Db[] databases, int patience, params string[] settings)
    {
        IHost host = await StartReplicaAsync(
            [.. SettingsOf(databases), .. settings],
            ccr => ccr.AddInbox(databases[^1].Name).AddOutbox(databases[^1].Name, _ => Broker));
        Array.ForEach(databases, one => CcrOf(host).Database(one.Name).Standbys!.Patience = patience);
        return CcrOf(host);
    }

    /// <summary>Holds the WAL back, starts the work, and returns when Ccr waits for the standby.</summary>
    protected async Task<Task> HoldAsync(Func<Task> work)
    {
        await CaughtUpAsync();
        Link.BlocksResponses = true;
        Task running = work();
        await Until.TrueAsync(async () => running.IsCompleted || await WaitingAsync() > 0, "Ccr waits", 60_000);
        Assert.False(running.IsCompleted, "The work has not waited for the standby.");
        return running;
    }

    /// <summary>The sessions that pause between two readings, and whose names match the pattern.</summary>
    protected async Task<int> WaitingAsync(string name = "%") => int.Parse(
        await Primary.ScalarAsync(
            $"SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND application_name LIKE '{name}'"),
        System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>Runs ccrctl on the store, which is the first database.</summary>
    protected async Task<(int Code, string Text)> CcrctlAsync(Db[] databases, params string[] arguments)
    {
        using StringWriter printed = new();
        Dictionary<string, string> variables =
            databases.ToDictionary(one => $"ConnectionStrings__{one.Name}", one => one.Text);
        variables["CCR_STORE"] = databases[0].Text;
        int code = await CommandLine.RunAsync(
            arguments,
            new Terminal(printed, printed, TextReader.Null, interactive: false)
            {
                Variable = variables.GetValueOrDefault,
            },
            CancellationToken.None);
        Output.WriteLine($"{printed}");
        return (code, $"{printed}");
    }
}
