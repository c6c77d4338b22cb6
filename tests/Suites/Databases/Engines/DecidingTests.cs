using System.Text;
using System.Transactions;
using Ccr.Client;
using Ccr.Engines.Tests.StandIn;
using Ccr.Protocol.Names;
using Microsoft.Data.SqlClient;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Engines.Tests;

/// <summary>SQL Server decides for a real PostgreSQL database, stock.</summary>
public sealed class DecidingTests(DecidingTests.Partner partner)
    : SqlServerTestBase, IClassFixture<DecidingTests.Partner>
{
    private const string Decision = "INSERT INTO dbo.ccr_outcomes";

    [Fact]
    public async Task The_decision_goes_to_the_first_database_in_the_transaction_of_the_work()
    {
        await StartWithStockAsync();

        await InScopeAsync(() => SellAsync(1, "stock", "billing", "orders"));

        await AssertStoredAsync("1");
        Request work = Server.Requests.Last(one => one.Text.Contains("INTO sales", StringComparison.Ordinal));
        Request decision = Assert.Single(Server.Requests, one => one.Text.Contains(Decision, StringComparison.Ordinal));
        Assert.Equal(("billing", work.Transaction), (decision.Database, decision.Transaction));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("ended")]
    [InlineData("replaced")]
    [InlineData("doomed")]
    [InlineData("denied")]
    public async Task No_decision_is_stored_without_its_work(string state)
    {
        await StartWithStockAsync();
        Once(Decision, session =>
        {
            session.IsDoomed = state != "denied" ? true : throw new ServerException(229, "INSERT is denied.");
            if (state != "doomed")
            {
                session.End(commits: false);
            }

            if (state == "replaced")
            {
                session.Begin();
            }
        });

        await Assert.ThrowsAsync<TransactionAbortedException>(
            () => InScopeAsync(() => SellAsync(1, "orders", "billing", "stock")));

        await AssertStoredAsync("");
        Assert.Equal("", Server.Keys("orders.ccr_outcomes"));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_lost_commit_the_outcome_is_read_at_READ_COMMITTED(bool hasArrived)
    {
        await StartWithStockAsync();

        Exception? error = await Record.ExceptionAsync(() => InScopeAsync(async () =>
        {
            await SellAsync(1, "orders", "billing", "stock");
            Once(Decision, deciding => Server.Before = (session, text) =>
            {
                session.Level = session.Depth == 0 ? IsolationLevel.ReadUncommitted : session.Level; // from the pool
                if (session == deciding && text == "(commit)")
                {
                    session.End(hasArrived);
                    throw new IOException("The connection is lost.");
                }
            });
        }));

        Assert.Equal(hasArrived ? null : typeof(TransactionAbortedException), error?.GetType());
        await AssertStoredAsync(hasArrived ? "1" : "");
        Assert.Equal(
            IsolationLevel.ReadCommitted,
            Server.Requests.Last(one => one.Text.Contains("is_commit", StringComparison.Ordinal)).Level);
    }

    /// <summary>A restore or a forced failover starts a new recovery fork.</summary>
    [Theory]
    [InlineData("127.0.0.1", "sql1", "first", null, true)]
    [InlineData("127.0.0.1", "renamed", "first", null, true)]
    [InlineData("tcp:localhost", "sql1", "first", null, true)]
    [InlineData("127.0.0.1", "sql1", "second", null, false)]
    [InlineData("127.0.0.1", "sql1", null, null, false)]
    [InlineData("tcp:localhost", "partner", "first", "mirroring_guid", true)]
    [InlineData("tcp:localhost", "partner", "first", "group_database_id", true)]
    [InlineData("tcp:localhost", "partner", "second", "mirroring_guid", false)]
    [InlineData("tcp:localhost", "clone", "first", null, false)]
    public async Task A_missing_decision_is_a_rollback_only_in_the_same_recovery_fork(
        string host, string server, string? fork, string? replication, bool isSame)
    {
        Server.Catalog[replication ?? "none"] = "shared";
        ulong number = await ProvideAsync();
        string address = $"{host},{Server.Port}";

        (Server.Name, Server.Catalog["recovery_fork_guid"]) = (server, fork);
        Task<bool?> outcome = OrdersAt(address).Outcomes!.SettleAsync(Guid.NewGuid(), number, default);

        Assert.Equal(isSame ? null : typeof(IOException), (await Record.ExceptionAsync(() => outcome))?.GetType());
        Assert.Equal(isSame, Server.Keys("orders.ccr_outcomes") != "");
    }

    [Fact]
    public async Task The_address_identifies_an_Azure_database()
    {
        Server.IsAzure = true;
        ulong number = await ProvideAsync();

        Assert.Equal($"{number:x16}", Server.Keys("orders.ccr_deciders"));
    }

    [Fact]
    public async Task Release_0_5_shares_the_row_of_a_decider()
    {
        ulong number = await ProvideAsync();
        SortedDictionary<string, Row> rows = Server.Tables["orders.ccr_deciders"].Rows;
        ulong released = StableHash.Of64(Encoding.UTF8.GetBytes($"127.0.0.1,{Server.Port}/orders"));
        Assert.Equal($"{released:x16}", rows[$"{number:x16}"].Committed!["origin"]);

        Array.ForEach([.. rows.Keys.Except([$"{number:x16}"])], key => rows.Remove(key));

        Assert.False(
            await OrdersAt($"127.0.0.1,{Server.Port}").Outcomes!.SettleAsync(Guid.NewGuid(), number, default));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("delayed_durability", 2, "DELAYED_DURABILITY")]
    [InlineData("ignore_dup_key", 1, "IGNORE_DUP_KEY")]
    [InlineData("is_primary_key", 0, "primary key")]
    [InlineData("is_memory_optimized", 1, "memory-optimized")]
    public async Task An_unsafe_database_does_not_decide(string column, int value, string cause)
    {
        Server.Catalog[column] = value;

        Exception error = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            await StartWithStockAsync();
            await InScopeAsync(() => SellAsync(1, "stock", "orders", "billing"));
        });

        Assert.Contains(cause, error.ToString(), StringComparison.Ordinal);
        await AssertStoredAsync("");
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Delayed_durability_is_noticed_while_the_program_runs()
    {
        await StartWithStockAsync();
        await InScopeAsync(() => SellAsync(1, "orders", "stock"));

        Server.Catalog["delayed_durability"] = 2;
        await Task.Delay(TimeSpan.FromSeconds(31));

        await Assert.ThrowsAsync<CcrRefusedException>(() => InScopeAsync(() => SellAsync(2, "orders", "stock")));
    }

    [Theory]
    [InlineData("replica_id", false, 1)]
    [InlineData("mirroring_guid", false, 1)]
    [InlineData("link_guid", true, 1)]
    [InlineData("name", false, 0)]
    public async Task A_replicated_database_gets_one_warning(string column, bool isAzure, int warnings)
    {
        (Server.Catalog[column], Server.IsAzure) = (1, isAzure);
        await StartAsync();

        await InScopeAsync(() => SellAsync(1, "orders"));
        await InScopeAsync(() => SellAsync(2, "orders"));

        Assert.Equal(warnings, Log.Lines().Count(line => line.Contains("has a replica", StringComparison.Ordinal)));
    }

    /// <summary>The stand-in parses all other statements when they arrive.</summary>
    [Fact]
    public void The_statements_of_the_cleanup_and_of_EnsureCreated_are_valid()
    {
        SqlServerDialect dialect = new();
        OnePhaseSql sql = new(dialect);
        string tables = ((ISessionDialect)dialect).ApplicationTableQuery!;

        Assert.All(
            [sql.ReadOld(1, 1), sql.Delete([Guid.Empty, Guid.AllBitsSet]), tables],
            text => Assert.Single(Batch.Parse(text)));
        Assert.Throws<NotSupportedException>(() => Batch.Parse("ROLLBACK TO SAVEPOINT one"));
    }

    private XaDatabase OrdersAt(string address) => new(
        "orders", SqlClientFactory.Instance.CreateDataSource(Server.ConnectionString("orders", $"Server={address}")),
        dialect: null, new SqlServerDialect(), time: null);

    private async Task<ulong> ProvideAsync()
    {
        XaDatabase database = OrdersAt($"127.0.0.1,{Server.Port}");
        database.Outcomes!.IsNeeded = true;
        await using DbConnection connection = await database.Source.OpenConnectionAsync();
        return (await database.Outcomes.ProvideAsync(connection, default)).Number;
    }

    private async Task StartWithStockAsync()
    {
        await partner.Cluster.ExecuteAsync("CREATE TABLE IF NOT EXISTS sales (id int); DELETE FROM sales");
        await StartAsync(add: setup => setup.AddPostgreSql("stock", partner.Cluster.ConnectionString()));
    }

    private async Task AssertStoredAsync(string id)
    {
        await Until.TrueAsync(
            async () => await partner.Cluster.ScalarAsync("SELECT gid FROM pg_prepared_xacts") == "",
            "stock has ended");
        Assert.Equal(((id, id), id), (Stored, await partner.Cluster.ScalarAsync("SELECT id FROM sales")));
    }

    public sealed class Partner : IAsyncLifetime
    {
        public PostgreSqlCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Cluster = await PostgreSqlCluster.StartNewAsync();

        public async ValueTask DisposeAsync() => await Cluster.DisposeAsync();
    }
}
