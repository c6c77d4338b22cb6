using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;

namespace Ccr.Runtime.Tests;

/// <summary>What a program sees in ReadAsync, and what it may do there.</summary>
public sealed class SnapshotReadTests(Servers servers, ITestOutputHelper output) : SnapshotTest(servers, output)
{
    [Fact]
    public async Task A_report_sees_earlier_commits_and_no_later_one_and_delays_no_writer()
    {
        Db[] databases = await DatabasesAsync(isSecondMariaDb: true);
        CcrRuntime ccr = await StartShopAsync(databases);
        await SellAsync(ccr, isAssisted: false, 1, databases);
        TaskCompletionSource begun = new(), written = new();

        Task<string[]> report = ccr.ReadAsync<string[]>(NamesOf(databases), async cancel =>
        {
            begun.SetResult();
            await written.Task;
            await using DbContext context =
                new(new DbContextOptionsBuilder().UseNpgsql().UseCcr(ccr.Database("orders")).Options);
            return [.. await SummariesAsync(ccr, databases), .. await context.Database.SqlQueryRaw<string>(Summary)
                .ToListAsync(cancel)];
        });
        await await Task.WhenAny(begun.Task, report);
        await SellAsync(ccr, isAssisted: false, 2, databases);
        written.SetResult();

        Assert.Equal(["1 1", "1 1", "1 1"], await report);
        Assert.Equal("2 3", await ReadAsync(ccr, databases));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false, true, "decided")]
    [InlineData(true, false, "in log")]
    public async Task All_databases_agree_under_load(bool isFirstMariaDb, bool isSecondMariaDb, string how)
    {
        Db[] databases = await DatabasesAsync(isFirstMariaDb, isSecondMariaDb);
        CcrRuntime ccr = await StartShopAsync(
            databases, how == "in log" ? [InLog, "Ccr:LogDatabase=orders"] : []);
        await using Writers writers = new(ccr, databases, how == "assisted");
        HashSet<string> seen = [];

        await Until.TrueAsync(async () => seen.Add(await ReadAsync(ccr, databases)) && seen.Count == 25, "25 states");

        Assert.Equal("Healthy", await HealthOfAsync());
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false, false, "decided")]
    [InlineData(true, true, "decided")]
    [InlineData(false, false, "assisted")]
    [InlineData(false, true, "in log")]
    public Task They_also_agree_in_the_other_setups(bool isFirstMariaDb, bool isSecondMariaDb, string how) =>
        All_databases_agree_under_load(isFirstMariaDb, isSecondMariaDb, how);

    [Fact]
    [Trait("Category", "Long")]
    public async Task Tenants_agree_with_each_other_although_the_database_that_decides_is_not_read()
    {
        Db[] tenants = [await DatabaseAsync("north"), await DatabaseAsync("south")];
        CcrRuntime ccr = await StartShopAsync([await DatabaseAsync("orders")], setup: builder => builder
            .AddPostgreSqlTenants((name, _) => Task.FromResult(Array.Find(tenants, one => one.Name == name)?.Text)));
        await using Writers writers = new(ccr, tenants);
        HashSet<string> seen = [];

        await Until.TrueAsync(async () => seen.Add(await ReadAsync(ccr, tenants)) && seen.Count == 25, "25 states");

        Assert.Equal("Healthy", await HealthOfAsync());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task It_works_behind_PgBouncer()
    {
        await using PgBouncer bouncer = await PgBouncer.StartAsync(PostgreSql, sessions: 12);
        using TcpProxy gate = new(bouncer.Port);
        Db[] databases =
            [.. (await DatabasesAsync()).Select(one => With(one, "No Reset On Close=true") with { Gate = gate })];
        CcrRuntime ccr = await StartShopAsync(databases);
        HashSet<string> seen = [];

        await using (new Writers(ccr, databases))
        {
            await Until.TrueAsync(
                async () => seen.Add(await ReadAsync(ccr, databases)) && seen.Count == 25, "25 states");
        }

        Assert.Equal(await databases[0].AskAsync(Summary), await ReadAsync(ccr, databases));
        await StopReplicasAsync();
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_connection_from_OpenNpgsql_reads_the_snapshot()
    {
        Db[] databases = await DatabasesAsync(false);
        CcrRuntime ccr = await StartShopAsync(databases);
        int rows = -1;

        await ccr.ReadAsync(["orders"], async _ =>
        {
            await databases[0].AskAsync("INSERT INTO t VALUES (77)");
            await using DbConnection lent = ccr.OpenNpgsql("orders");
            rows = await lent.ExecuteScalarAsync<int>("SELECT count(*)::int FROM t WHERE id = 77");
        });

        Assert.Equal(0, rows);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_work_cannot_write_or_leave_its_snapshot(bool isMariaDb)
    {
        Db[] databases = await DatabasesAsync(isMariaDb);
        CcrRuntime ccr = await StartShopAsync(databases, setup: builder => builder.AddOutbox("orders", new NoSender()));
        Task RunAsync(string database, string sql) =>
            ccr.ReadAsync(["orders"], async cancel => await (await ccr.OpenAsync(database, cancel)).ExecuteAsync(sql));

        DbException write =
            await Assert.ThrowsAnyAsync<DbException>(() => RunAsync("orders", "INSERT INTO t VALUES (1)"));
        Exception other = await Assert.ThrowsAsync<TransactionAbortedException>(() => RunAsync("stock", "SELECT 1"));
        Exception ended = await Assert.ThrowsAsync<InvalidOperationException>(() => ccr.ReadAsync(
            ["orders"], async cancel => await (await ccr.OpenAsync("orders", cancel)).Inner.ExecuteAsync("COMMIT")));
        await Assert.ThrowsAsync<XaSessionEndedException>(() => RunAsync("orders", "COMMIT"));
        Exception inner = await Assert.ThrowsAsync<InvalidOperationException>(
            () => ccr.RunAsync(_ => RunAsync("orders", "SELECT 1")));
        await Assert.ThrowsAnyAsync<Exception>(() => ccr.ReadAsync(
            ["orders"],
            cancel => ccr.Outbox.SendAsync(new Ccr.Messaging.OutboxMessage("sold", new byte[1]), cancel).AsTask()));

        Assert.Equal("25006", write.SqlState);
        Assert.Contains("ReadAsync has a snapshot of only orders.", other.Message);
        Assert.Contains("has ended its transaction in orders", ended.Message);
        Assert.Contains("cannot join a transaction", inner.Message);
        Assert.Equal("0", await databases[0].AskAsync($"SELECT count(*) FROM ccr{(isMariaDb ? '_' : '.')}outbox"));
        await AssertEndedAsync(1, isThere: false, databases);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Readers_that_wait_together_share_a_pause()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        (int pauses, Task[] later) = (0, []);
        QueueOf(ccr).Barrier.Paused = _ => pauses++;

        await PauseAsync(ccr, () =>
        {
            later = [.. Enumerable.Range(0, 20).Select(_ => PauseAsync(ccr, () => Task.CompletedTask))];
            return Task.CompletedTask;
        });
        await Task.WhenAll(later);
        await StopReplicasAsync();

        Assert.InRange(pauses, 2, 3); // the pause of the start can be reported late
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_work_runs_again_on_a_new_snapshot_after_a_lost_connection()
    {
        Db[] databases = await DatabasesAsync();
        CcrRuntime ccr = await StartShopAsync(databases);
        int attempts = 0;

        string[] read = await ccr.ReadAsync(NamesOf(databases), async _ =>
        {
            if (++attempts == 1)
            {
                await Task.WhenAll(databases.Select(one => one.AskAsync("INSERT INTO t VALUES (7)")));
                databases[1].Gate.Disconnect();
            }

            return await SummariesAsync(ccr, databases);
        });

        Assert.Equal(["1 7", "1 7"], read);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task More_readers_than_pooled_connections_all_get_a_snapshot()
    {
        Db[] databases = await DatabasesAsync(isSecondMariaDb: true);
        CcrRuntime ccr = await StartShopAsync(databases);
        await using Writers writers = new(ccr, databases);

        await Task.WhenAll(Enumerable.Range(0, 300).Select(_ => Task.Run(() => ReadAsync(ccr, databases))));

        Assert.Equal("Healthy", await HealthOfAsync());
    }

    private async Task<string> HealthOfAsync() => await HealthAsync(LastReplica);

    private sealed class NoSender : Ccr.Messaging.IMessageSender
    {
        public Task<IReadOnlyList<Ccr.Messaging.RejectedMessage>> SendAsync(
            IReadOnlyList<Ccr.Messaging.OutboxMessage> messages, CancellationToken cancellationToken) =>
            throw new CcrManagerLostException("No message is expected.");
    }
}
