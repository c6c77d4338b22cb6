using System.Data.Common;
using Ccr.Client;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Snapshots of databases that are never quiet, and of servers with small pools and timeouts.</summary>
[Trait("Category", "Integration")]
public sealed class BusySnapshotTests(Servers servers, ITestOutputHelper output) : SnapshotTest(servers, output)
{
    private const string OtherKey = "12345678-9abc-0000-0000-000000000001", Tag = "0123456789abcdef";

    [Fact]
    public async Task Local_commits_in_both_databases_prevent_a_snapshot_only_on_request()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await SellAsync(ccr, isAssisted: true, 0, databases);

        await PauseAsync(ccr, () => InsertLocallyAsync(databases));

        Exception refused = await Assert.ThrowsAsync<CcrRefusedException>(
            () => PauseAsync(ccr, () => InsertLocallyAsync(databases), needsQuiet: true));
        Assert.Contains("Neither database was quiet", refused.Message);
        Assert.Equal("0 0", await ReadAsync(ccr, databases, new() { RequireQuietDatabases = true }));
    }

    [Theory]
    [InlineData("decision", "has recent decisions", false)]
    [InlineData("decision", "has recent decisions", true)]
    [InlineData("branch", "has had the prepared branch", false)]
    [InlineData("ccr-manager tokyo", "'ccr-manager tokyo'", false)]
    [InlineData($"ccr-manager billing-r1 {Tag}", "'ccr-manager billing-r1", false)]
    public async Task After_a_sign_of_another_coordinator_only_quiet_databases_give_a_snapshot(
        string sign, string words, bool isMariaDb)
    {
        Db[] databases = await DatabasesAsync(isMariaDb);
        CcrRuntime ccr = await StartShopAsync(databases);
        await WarmUpAsync(ccr, databases);
        await using NpgsqlConnection other = await ConnectAsync(databases[1], sign);
        await (sign == "decision" ? DecideAsync(databases[0], OtherKey, true)
            : other.ExecuteAsync(sign == "branch" ? $"BEGIN; PREPARE TRANSACTION '{Folder}'" : "SELECT 1"));
        Assert.Equal(await databases[0].AskAsync(Summary), await ReadAsync(ccr, databases));
        await other.ExecuteAsync(sign == "branch" ? $"ROLLBACK PREPARED '{Folder}'" : "SELECT 1");
        await other.CloseAsync();
        await databases[0].AskAsync($"DELETE FROM {DecisionsOf(databases[0])} WHERE action = '{OtherKey}'");

        Exception refused = await Assert.ThrowsAsync<CcrRefusedException>(() => PauseAsync(ccr, () => Task.WhenAll(
            InsertLocallyAsync(databases[1]),
            !isMariaDb ? InsertLocallyAsync(databases[0]) : databases[0].AskAsync(
                "XA START 'x'; INSERT INTO t VALUES (0); XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'"))));

        Assert.Contains(words, refused.Message);
    }

    [Fact]
    public async Task An_unknown_tag_is_a_sign_only_if_its_session_works()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await using NpgsqlConnection left = await ConnectAsync(databases[1], $"ccr {Tag} - 10.0.0.1:5000");
        await using NpgsqlConnection manager = await ConnectAsync(databases[1], $"ccr-manager shop-r1 {Tag}");

        await PauseAsync(ccr, () => InsertLocallyAsync(databases));

        Exception refused =
            await Assert.ThrowsAsync<CcrRefusedException>(() => PauseAsync(ccr, () => left.ExecuteAsync("SELECT 1")));
        Assert.Contains($"the session 'ccr {Tag}", refused.Message);
    }

    [Fact]
    public async Task The_decisions_of_a_standalone_transaction_and_old_ones_are_no_sign()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await WarmUpAsync(ccr, databases);
        await DecideAsync(databases[0], "ffffffff-0000-0000-0000-000000000001", true);
        await databases[0].AskAsync("UPDATE ccr.decisions SET at = at - interval '11 minutes'");
        await DecideAsync(databases[0], "aaaaaaaa-aaaa-1234-5678-9abc00000000", false); // the row of its list
        await DecideAsync(databases[0], OtherKey, true);

        Assert.Null(await Record.ExceptionAsync(() => PauseAsync(ccr, () => InsertLocallyAsync(databases))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Readers_that_wait_for_their_turn_leave_the_pool_to_writers(bool isMariaDb)
    {
        Db[] databases =
            [.. (await DatabasesAsync(isSecondMariaDb: isMariaDb)).Select(one => With(one, "Maximum Pool Size=4"))];
        CcrRuntime ccr = await StartShopAsync(databases);
        await WarmUpAsync(ccr, databases);
        await using NpgsqlConnection vacuum = await ConnectAsync(databases[0], "vacuum");
        await vacuum.ExecuteAsync("BEGIN; LOCK TABLE ccr.decisions IN SHARE UPDATE EXCLUSIVE MODE");
        const string Waiting = "SELECT mode FROM pg_locks WHERE NOT granted AND relation = 'ccr.decisions'::regclass";
        Task<string[]> reads = Task.WhenAll(Enumerable.Range(0, 12).Select(_ => ReadAsync(ccr, databases, Once)));
        await Until.TrueAsync(async () => await databases[0].AskAsync(Waiting) != "", "the readers wait");

        await SellAsync(ccr, isAssisted: false, 1, databases);

        await vacuum.ExecuteAsync("ROLLBACK");
        Assert.Equal([await databases[0].AskAsync(Summary)], (await reads).Distinct());
    }

    [Fact]
    public async Task A_refusal_names_the_session_whose_lock_is_in_the_way()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        await WarmUpAsync(ccr, databases);
        await using NpgsqlConnection psql = await ConnectAsync(databases[0], "psql");
        await psql.ExecuteAsync("BEGIN; DELETE FROM ccr.decisions WHERE false");

        Assert.Contains(
            $"ccr.decisions is locked by the session {psql.ProcessID} (ccr, psql)",
            await RefusalAsync(ccr, databases, isTransient: true));
        await psql.ExecuteAsync($"PREPARE TRANSACTION '{Folder}'");
        string refusal = await RefusalAsync(ccr, databases, isTransient: true);
        await psql.ExecuteAsync($"ROLLBACK PREPARED '{Folder}'");

        Assert.Contains($"is locked by the prepared branch {Folder}", refusal);
    }

    [Fact]
    public async Task A_tenant_that_does_not_answer_fails_only_its_own_readers()
    {
        Db[] databases = await DatabasesAsync();
        Db north = await DatabaseAsync("north");
        CcrRuntime ccr = await StartShopAsync(
            databases, setup: builder => builder.AddPostgreSqlTenants((_, _) => Task.FromResult<string?>(north.Text)));
        await ReadAsync(ccr, [north]);
        await ReadAsync(ccr, databases);
        north.Gate.Shut();
        (Task lost, Task<string> other) = (Task.CompletedTask, Task.FromResult(""));

        await PauseAsync(ccr, () =>
        {
            (lost, other) = (ReadAsync(ccr, [north], Once), ReadAsync(ccr, databases, Once));
            return Task.CompletedTask;
        });

        Assert.Equal("0 0", await other);
        await Assert.ThrowsAnyAsync<NpgsqlException>(() => lost);
    }

    [Theory]
    [Trait("Servers", "All")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_report_outlasts_the_idle_timeouts_of_its_sessions(bool isMariaDb)
    {
        Db[] databases = await DatabasesAsync(isSecondMariaDb: isMariaDb);
        databases[1] = With(databases[1], isMariaDb ? "ConnectionReset=false" : "No Reset On Close=true");
        CcrRuntime ccr = await StartShopAsync(databases);
        await using (DbConnection pooled = await ccr.Database("stock").Source.OpenConnectionAsync())
        {
            await pooled.ExecuteAsync(isMariaDb ? "SET SESSION wait_timeout = 2"
                : "SELECT set_config(name, '2s', false) FROM pg_settings "
                    + "WHERE name IN ('idle_in_transaction_session_timeout', 'transaction_timeout')");
        }

        string[] read = await ccr.ReadAsync(
            NamesOf(databases),
            async cancel =>
            {
                await (await ccr.OpenAsync("orders", cancel)).ExecuteAsync("SELECT pg_sleep(2.5)");
                return await SummariesAsync(ccr, databases);
            },
            Once);

        Assert.Equal(["0 0", "0 0"], read);
    }

    private static string DecisionsOf(Db database) => database.IsMariaDb ? "ccr_decisions" : "ccr.decisions";

    private static Task DecideAsync(Db database, string key, bool commits) => database.AskAsync(
        $"INSERT INTO {DecisionsOf(database)} (action, committed, at) "
        + $"VALUES ('{key}', {commits}, {(database.IsMariaDb ? "UTC_TIMESTAMP(6)" : "now()")})");

    private static Task InsertLocallyAsync(params Db[] databases) =>
        Task.WhenAll(databases.Select(one => one.AskAsync("INSERT INTO t VALUES (0)")));

    private static async Task<NpgsqlConnection> ConnectAsync(Db database, string name)
    {
        NpgsqlConnection connection = new($"{database.Text};Pooling=false;Application Name={name}");
        await connection.OpenAsync();
        return connection;
    }
}
