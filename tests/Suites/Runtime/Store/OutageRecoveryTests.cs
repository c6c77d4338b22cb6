using System.Diagnostics;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>An outage of the store changes nothing for the transactions that do not need it.</summary>
[Trait("Category", "Long")]
public sealed class OutageRecoveryTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string Created = """
        SELECT create_time FROM information_schema.tables
        WHERE table_schema = DATABASE() AND table_name = 'ccr_decisions'
        """;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_frozen_replica_loses_its_open_transaction_in_the_deciding_database(bool isMariaDb)
    {
        Db logs = await DatabaseAsync("logs"), orders = await DatabaseAsync("orders", isMariaDb);
        Db stock = await DatabaseAsync("stock");
        logs.Gate.Shut();
        await using Worker frozen = await StartProcessAsync(SettingsOf(logs, orders, stock));
        Task held = orders.Gate.SwallowAsync(orders.Deciding);
        frozen.Write(1, orders, stock);
        await held;
        await frozen.SignalAsync("STOP");
        orders.Gate.Open();
        Assert.True(await IsOpenAsync());

        await StartReplicaAsync(SettingsOf(logs, orders, stock));

        await RecoveredAsync(stock);
        await Until.TrueAsync(async () => !await IsOpenAsync(), "its session is ended", 20_000);
        await AssertEndedAsync(1, isThere: false, orders, stock);

        async Task<bool> IsOpenAsync() => await orders.AskAsync(isMariaDb
            ? "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; SELECT id FROM t"
            : "SELECT pid FROM pg_locks WHERE relation = 't'::regclass") != "";
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public async Task The_next_start_finishes_a_branch_from_an_outage(bool isDecided, bool isStoreBack)
    {
        Db logs = await DatabaseAsync("logs"), orders = await DatabaseAsync("orders");
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await CrashAsync(isDecided, logs, orders, stock);
        (isStoreBack ? logs : null)?.Gate.Open();

        await StartReplicaAsync(SettingsOf(logs, orders, stock));

        bool wasPrepared = await stock.HasPreparedAsync();
        await RecoveredAsync(stock);
        Assert.False(wasPrepared);
        await AssertEndedAsync(1, isDecided, orders, stock);
    }

    [Theory]
    [Trait("Servers", "MariaDB")]
    [System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task New_permissions_make_no_copy_of_a_deciding_MariaDB_but_a_restore_does(bool isRestored)
    {
        Db logs = await DatabaseAsync("logs"), orders = await DatabaseAsync("orders", isMariaDb: true);
        Db stock = await DatabaseAsync("stock");
        await CrashAsync(isDecided: false, logs, orders, stock);
        string before = await orders.AskAsync(Created);
        string file = Path.Combine(await orders.AskAsync("SELECT @@datadir"), orders.Own, "ccr_decisions.frm");
        await orders.AskAsync(!isRestored ? "SELECT 1" : """
            CREATE TABLE restored LIKE ccr_decisions; INSERT INTO restored SELECT * FROM ccr_decisions;
            DROP TABLE ccr_decisions; RENAME TABLE restored TO ccr_decisions
            """);
        await Until.TrueAsync(
            async () =>
            {
                File.SetUnixFileMode(file, File.GetUnixFileMode(file) ^ UnixFileMode.GroupWrite);
                await orders.AskAsync("FLUSH TABLES ccr_decisions");
                return await orders.AskAsync(Created) != before;
            },
            "the table has another time");

        await StartReplicaAsync(SettingsOf(logs, orders, stock));

        await Until.TrueAsync(async () => Waits() || !await stock.HasPreparedAsync(), "recovery has asked", 60_000);
        Assert.Equal((isRestored, isRestored), (Waits(), await stock.HasPreparedAsync()));
        await stock.AskAsync(isRestored ? $"ROLLBACK PREPARED '{Seen.Values(1501, "Branch")[0]}'" : "SELECT 1");
        await AssertEndedAsync(1, isThere: false, orders, stock);

        bool Waits() => Seen.Values(1501, "Reason").Any(why => why.Contains("restored", StringComparison.Ordinal));
    }

    /// <summary>Npgsql ignores a cancellation while it waits for the response to its request for TLS.</summary>
    [Fact]
    public async Task A_store_that_hangs_delays_other_transactions_only_until_it_counts_as_down()
    {
        Db logs = await DatabaseAsync("logs"), orders = await DatabaseAsync("orders");
        Db stock = await DatabaseAsync("stock");
        NpgsqlConnectionStringBuilder tls = new(logs.Text) { SslMode = SslMode.Prefer, Timeout = 120 };
        string[] settings = [.. DefaultsOf(logs, orders, stock), $"ConnectionStrings:logs={tls}"];
        IHost running = await StartReplicaAsync(settings);
        await WriteAsync(CcrOf(running), 0, orders, stock);

        logs.Gate.BlocksResponses = true;
        long began = Stopwatch.GetTimestamp();
        int row = 0;
        await Until.TrueAsync(
            async () =>
            {
                await WriteAsync(CcrOf(running), ++row, orders, stock);
                return CcrOf(running).Parts.Manager!.Runner.Ask(owner => owner.HasOutage);
            },
            "the store counts as down", 25_000);
        Assert.True(CcrOf(running).Parts.Manager!.PrepareTransactionAsync(default).AsTask().IsCompleted);
        Output.WriteLine($"Down after {Stopwatch.GetElapsedTime(began)}.");

        // The limit is far above the expected time, and below the driver's timeout.
        IHost started = await StartReplicaAsync(settings).WaitAsync(TimeSpan.FromSeconds(60));
        Assert.True(CcrOf(started).Parts.Manager!.PrepareTransactionAsync(default).AsTask().IsCompleted);
        await WriteAsync(CcrOf(started), row + 1, orders, stock);
        await AssertEndedAsync(row + 1, isThere: true, orders, stock);
        logs.Gate.Heal();
    }

    /// <summary>While the store is down, a replica dies with a prepared branch in the last database.</summary>
    private static async Task CrashAsync(bool isDecided, Db logs, Db decider, Db other)
    {
        logs.Gate.Shut();
        await using Worker killed = await StartProcessAsync(SettingsOf(logs, decider, other));
        Task held = isDecided
            ? other.Gate.SwallowAsync(other.SecondPhase)
            : decider.Gate.SwallowAsync(decider.Deciding);
        killed.Write(1, decider, other);
        await held;
        await killed.KillAsync();
        decider.Gate.Open();
        other.Gate.Open();
        await PreparedAsync(other);
    }
}
