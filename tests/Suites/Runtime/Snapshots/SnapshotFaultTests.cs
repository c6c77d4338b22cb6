using System.Text.RegularExpressions;
using Ccr.Client;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Each step of a pause (ADR 0039), with a writer or a reader that stops at the worst moment.</summary>
public sealed class SnapshotFaultTests(Servers servers, ITestOutputHelper output) : SnapshotTest(servers, output)
{
    private static readonly string[] Logged = [InLog, "Ccr:LogDatabase=orders"];

    [Theory]
    [Trait("Category", "Long")]
    [Trait("Servers", "All")]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Half_of_a_commit_is_never_seen_and_causes_only_one_pause(bool isMariaDb, bool isInLog)
    {
        Db[] databases = await DatabasesAsync(isMariaDb);
        CcrRuntime ccr = await StartShopAsync(databases, isInLog ? Logged : []);
        await using Worker worker = await StartProcessAsync([.. DefaultsOf(databases), .. isInLog ? Logged : []]);
        await (isInLog ? GoesOnAsync(worker, 0, databases) : worker.WarmUpAsync(databases));
        Task held = databases[1].Gate.SwallowAsync(databases[1].SecondPhase);
        worker.Write(1, databases);
        await held;
        await Until.TrueAsync(() => databases[0].HasAsync(1), "the first half is committed");
        await worker.SignalAsync("STOP");
        await Until.TrueAsync(() => worker.IsPaused, "the worker is paused");
        databases[1].Gate.Open();
        int pauses = 0;
        QueueOf(ccr).Barrier.Paused = _ => pauses++;

        Assert.Contains("stock has the prepared branch", await RefusalAsync(ccr, databases, isTransient: true));
        Assert.Contains("Recovery has to finish it", await RefusalAsync(ccr, databases, isTransient: true));

        Assert.Equal(1, pauses);
        await worker.KillAsync();
        Assert.Equal("1 1", await ReadAsync(ccr, databases));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_prepared_transaction_without_a_decision_is_invisible_and_delays_nobody()
    {
        Db[] databases = await DatabasesAsync(isSecondMariaDb: true);
        CcrRuntime ccr = await StartShopAsync(databases, Logged);
        await using Worker worker =
            await StartProcessAsync([.. DefaultsOf(databases), .. Logged], failpoint: BeforeDecision, pauses: true);
        worker.Write(1, databases);
        await PreparedAsync(databases);

        Assert.Equal("0 0", await ReadAsync(ccr, databases));

        Assert.True(await databases[0].HasPreparedAsync());
        await worker.KillAsync();
        await RecoveredAsync(databases);
    }

    [Theory]
    [Trait("Category", "Long")]
    [Trait("Servers", "All")]
    [InlineData(false, "decisions")]
    [InlineData(false, "log")]
    [InlineData(true, "decisions")]
    [InlineData(true, "log")]
    public async Task The_server_ends_the_pause_of_a_reader_that_is_cut_off_and_its_snapshot_is_void(
        bool isMariaDb, string table)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        CcrRuntime ccr = await StartShopAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);
        string write = $"DELETE FROM ccr{(isMariaDb ? '_' : '.')}{table} WHERE "
            + (table == "log" ? "position < 0" : "at < '2000-01-01'");
        string waits = isMariaDb ? "SELECT id FROM information_schema.processlist WHERE state LIKE 'Waiting for table%'"
            : "SELECT mode FROM pg_locks WHERE NOT granted";
        TaskCompletionSource<Task> writing = new();

        Task pause = PauseAsync(ccr, async () =>
        {
            orders.Gate.BlocksRequests = true;
            Task waiting = orders.AskAsync(write);
            await Until.TrueAsync(async () => waiting.IsCompleted || await orders.AskAsync(waits) != "", "it waits");
            writing.SetResult(waiting.IsCompleted ? Task.FromException(new IOException("Not paused.")) : waiting);
        });
        await (await writing.Task).WaitAsync(TimeSpan.FromSeconds(4));
        orders.Gate.Heal();
        orders.Gate.Disconnect();

        Assert.True((await Assert.ThrowsAsync<CcrRefusedException>(() => pause)).IsTransient);
        Assert.Equal("0 0", await ReadAsync(ccr, [orders, stock]));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_snapshot_is_void_if_a_decision_table_appears_during_the_pause()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases, Logged);

        CcrRefusedException refused = await Assert.ThrowsAsync<CcrRefusedException>(() => PauseAsync(
            ccr, () => databases[1].AskAsync("CREATE SCHEMA ccr; CREATE TABLE ccr.decisions (action uuid)")));

        Assert.Contains("ccr.decisions was just created in stock", refused.Message);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Commits_continue_while_a_reader_waits_for_a_vacuum()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await WarmUpAsync(ccr, databases);
        await using NpgsqlConnection vacuum = new($"{databases[0].Text};Pooling=false");
        await vacuum.OpenAsync();
        await vacuum.ExecuteAsync("BEGIN; LOCK TABLE ccr.decisions IN SHARE UPDATE EXCLUSIVE MODE");
        const string Waiting = "SELECT mode FROM pg_locks WHERE NOT granted";
        Task<string> read = ReadAsync(ccr, databases);
        await Until.TrueAsync(async () => await databases[0].AskAsync(Waiting) != "", "the reader waits");

        Assert.Equal("database", await WriteAsync(ccr, 1, databases));

        Assert.Equal("ShareUpdateExclusiveLock", await databases[0].AskAsync(Waiting));
        await vacuum.ExecuteAsync("ROLLBACK");
        Assert.Equal("1 1", await read);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_missing_privilege_is_named_with_a_GRANT_that_is_enough(bool isMariaDb)
    {
        Db[] databases = await DatabasesAsync(isSecondMariaDb: isMariaDb);
        await WarmUpAsync(await StartShopAsync(databases), databases[1], databases[0]);
        await StopReplicasAsync();
        string user = $"reader_{databases[1].Own}";
        await databases[1].AskAsync(isMariaDb
            ? $"CREATE USER '{user}'@'127.0.0.1'; GRANT SELECT, INSERT, UPDATE, DELETE ON * TO '{user}'@'127.0.0.1'; "
                + $"GRANT {MariaDb.RequiredPrivileges} ON *.* TO '{user}'@'127.0.0.1'"
            : $"CREATE ROLE {user} LOGIN");
        databases[1] = databases[1] with { User = user };
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(DefaultsOf(databases)));

        string refusal = await RefusalAsync(ccr, databases, isTransient: false);
        await databases[1].AskAsync(Regex.Match(refusal, "privilege in stock.*? (GRANT .*)").Groups[1].Value);

        Assert.Equal("0 0", await ReadAsync(ccr, databases));
    }
}
