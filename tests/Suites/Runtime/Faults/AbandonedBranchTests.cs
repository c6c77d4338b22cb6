using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Xa;
using MySqlConnector;

namespace Ccr.Runtime.Tests;

/// <summary>A session that may still have a branch never reaches the next user of its pool.</summary>
[Trait("Category", "Integration")]
public sealed class AbandonedBranchTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    [Fact]
    public async Task After_an_unknown_outcome_the_pool_is_used_and_recovery_commits_the_branch()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);
        Task lost = orders.Gate.LoseAnswerAsync(orders.Deciding);

        await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => ccr.RunAsync(async cancel =>
        {
            await InsertAsync(await ccr.OpenAsync("orders", cancel), 1);
            await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
            orders.Gate.Refuses = true;
        }));
        await lost;
        await using (DbConnection next = ccr.CreateConnection("stock"))
        {
            await next.ExecuteAsync("SELECT count(*) FROM t");
        }

        orders.Gate.Open();
        await RecoveredAsync(orders, stock);
        await WriteAsync(ccr, 2, orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task An_abandoned_branch_loses_its_session_with_every_driver(bool isOfOracle, bool isPrepared)
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([stock]);
        DbProviderFactory driver =
            isOfOracle ? MySql.Data.MySqlClient.MySqlClientFactory.Instance : MySqlConnectorFactory.Instance;
        await using DbDataSource source = driver.CreateDataSource(
            $"Server=127.0.0.1;Port={stock.Gate.Port};Uid=root;Database={stock.Own};SslMode=Disabled;AutoEnlist=false");
        await using AtomicAction action = await ccr.BeginAsync();
        XaConnection connection = await action.OpenAsync(new XaDatabase("stock", source, MySqlDialect.Instance));
        string session = $"{await connection.ExecuteScalarAsync("SELECT CONNECTION_ID()")}";
        await InsertAsync(connection, 1);
        IApplicationBranch branch = action.Find("stock")!;
        if (isPrepared)
        {
            Assert.Equal(ApplicationVoteKind.Ready, (await branch.PrepareAsync(default)).Kind);
        }

        await branch.AbandonAsync();

        string query = $"SELECT 1 FROM information_schema.processlist WHERE id = {session}";
        await Until.TrueAsync(
            async () => await stock.AskAsync(query) == "", "the session has ended", 10_000);
        await using DbConnection other = await source.OpenConnectionAsync();
        foreach (PreparedBranch left in await MySqlDialect.Instance.ScanAsync(other))
        {
            await Until.TrueAsync(
                async () => (await MySqlDialect.Instance.CommitPreparedAsync(other, left.NativeName)).Exception is null,
                "it is committed");
        }

        await AssertEndedAsync(1, isThere: isPrepared, stock);
    }

    /// <summary>A replica of 0.3.0 leaves such a branch. MariaDB would report success, and do nothing.</summary>
    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task A_branch_whose_session_was_reset_is_committed_only_after_that_session_has_ended()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await using MySqlConnection owner = new($"{stock.Text};Pooling=false"), other = new(owner.ConnectionString);
        await Task.WhenAll(owner.OpenAsync(), other.OpenAsync());
        await owner.ExecuteAsync("XA START 'a'; INSERT INTO t VALUES (1); XA END 'a'; XA PREPARE 'a'");
        await owner.ResetConnectionAsync();

        EndResult early = await MySqlDialect.Instance.CommitPreparedAsync(other, "'a'");
        await owner.CloseAsync();

        Assert.Equal(Resources.Xa.BranchEnd.Absent, early.End);
        await Until.TrueAsync(
            async () => (await MySqlDialect.Instance.CommitPreparedAsync(other, "'a'")).Exception is null, "it ends");
        await AssertEndedAsync(1, isThere: true, stock);
    }

    [Fact]
    public async Task A_session_that_keeps_its_prepared_branch_does_not_hold_up_the_recovery_of_another()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await using MySqlConnection keeper = new($"{stock.Text};Pooling=false"), other = new(keeper.ConnectionString);
        await Task.WhenAll(keeper.OpenAsync(), other.OpenAsync());
        await keeper.ExecuteAsync("XA START 'k'; INSERT INTO t VALUES (2); XA END 'k'; XA PREPARE 'k'");
        await using (MySqlConnection gone = new(keeper.ConnectionString))
        {
            await gone.ExecuteAsync("XA START 'a'; INSERT INTO t VALUES (1); XA END 'a'; XA PREPARE 'a'");
        }

        await Until.TrueAsync(
            async () => (await MySqlDialect.Instance.CommitPreparedAsync(other, "'a'")).Exception is null, "it ends");

        Assert.Null((await MySqlDialect.Instance.RollbackPreparedAsync(keeper, "'k'")).Exception);
        await AssertEndedAsync(1, isThere: true, stock);
    }
}
