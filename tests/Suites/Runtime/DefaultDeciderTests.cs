using System.Transactions;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Hosting;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>A database decides without a word in the code; where none can, the log says why, once.</summary>
[Trait("Category", "Integration")]
public sealed class DefaultDeciderTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task The_first_database_of_an_action_decides_and_only_such_a_one_gets_a_decision()
    {
        Db a = await DatabaseAsync("a"), b = await DatabaseAsync("b", isMariaDb: true), c = await DatabaseAsync("c");
        await using CcrRuntime ccr = await StartAsync([a, b, c]);
        Assert.Equal("one_phase", await WriteAsync(ccr, 0, c));
        Assert.False(await c.HasDecisionTableAsync());
        await WarmUpAsync(ccr, a, b, c);
        await WarmUpAsync(ccr, b, c);

        Assert.Equal("1", await a.AskAsync("SELECT count(*) FROM ccr.decisions WHERE committed"));
        Assert.Equal("1", await b.AskAsync("SELECT count(*) FROM ccr_decisions WHERE committed"));
        Assert.Equal("0", await c.AskAsync("SELECT count(*) FROM ccr.decisions WHERE committed")); // it has a mark
        Assert.Empty(Seen.Lines("Ccr.Client"));
    }

    [Fact]
    public async Task A_database_decides_for_stock_drivers_too()
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await using CcrRuntime ccr = await StartAsync(both);
        int row = 0;
        await Until.TrueAsync(
            async () =>
            {
                using (TransactionScope scope = Scope())
                {
                    await ccr.AssistAsync(["orders", "stock"]);
                    row++;
                    foreach (Db one in both)
                    {
                        await using NpgsqlConnection own = new(one.Text);
                        await own.OpenAsync();
                        await InsertAsync(own, row);
                    }

                    scope.Complete();
                }

                return LastDecider() == "database";
            },
            "a database decides");

        await AssertEndedAsync(row, isThere: true, both);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_option_turns_it_off(bool inCode)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([orders, stock],
            ccr => _ = inCode ? ccr.DecideInLog() : ccr.UseConfiguration(Configuration("ccr:databasesdecide=False")));

        await AssertManagerDecidesAsync(ccr, orders, stock);
        Assert.False(await orders.HasDecisionTableAsync());
        Assert.Empty(Seen.Lines("Ccr.Client"));
    }

    [Theory]
    [InlineData(false, "CREATE ROLE {0} LOGIN", "may not create the table ccr.decisions")]
    [InlineData(false, "CREATE ROLE {0} LOGIN SUPERUSER; CREATE PUBLICATION p FOR ALL TABLES", "publishes all")]
    [InlineData(true, "CREATE USER {0}; GRANT {1} ON *.* TO {0}; GRANT INSERT ON t TO {0}", "may not create or use")]
    public async Task Where_no_table_may_be_made_the_log_says_so_once_and_another_database_decides(
        bool isMariaDb, string setUp, string reason)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        await orders.AskAsync(string.Format(null, setUp, orders.Own, MariaDb.RequiredPrivileges));
        await using CcrRuntime ccr = await StartAsync([orders with { User = orders.Own }, stock]);

        await WarmUpAsync(ccr, orders, stock);

        Assert.Contains(reason, Assert.Single(Seen.Lines("orders cannot decide")));
        Assert.Contains("ccrctl sql", Assert.Single(Seen.Lines("orders cannot decide")));
        Assert.Equal((false, true), (await orders.HasDecisionTableAsync(), await stock.HasDecisionTableAsync()));
    }

    [Fact]
    public async Task The_table_of_one_role_costs_another_role_neither_its_start_nor_an_action()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using (CcrRuntime owner = await StartAsync([orders, stock], ccr => ccr.UseLog($"{Folder}/owner")))
        {
            await WarmUpAsync(owner, orders, stock);
        }

        string role = orders.Own;
        await orders.AskAsync($"CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA ccr TO {role}");
        await using CcrRuntime other = await StartAsync([orders with { User = role }, stock with { User = role }]);
        await AssertManagerDecidesAsync(other, orders, stock);
        Assert.Contains("GRANT SELECT, INSERT, DELETE", Assert.Single(Seen.Lines("orders cannot decide")));
        Assert.Single(Seen.Lines("stock cannot decide"));
    }

    [Fact]
    public async Task A_MariaDB_that_may_lose_a_commit_does_not_decide()
    {
        Db orders = await DatabaseAsync("orders", true), stock = await DatabaseAsync("stock", true);
        await orders.AskAsync("SET GLOBAL innodb_flush_log_at_trx_commit = 2");
        try
        {
            await using CcrRuntime ccr = await StartAsync([orders, stock], ccr => ccr.UseConfiguration(
                Configuration("Ccr:AcceptedRisks=disposable-database:orders,disposable-database:stock")));
            await AssertManagerDecidesAsync(ccr, orders, stock);
            Assert.Contains("could lose a decision", Assert.Single(Seen.Lines("orders cannot decide")));
        }
        finally
        {
            await orders.AskAsync("SET GLOBAL innodb_flush_log_at_trx_commit = 1");
        }
    }

    [Theory]
    [InlineData("SET LOCAL ROLE pg_monitor")]
    [InlineData("SET TRANSACTION READ ONLY")]
    public async Task Transactions_that_cannot_write_a_decision_leave_it_to_the_log(string statement)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);
        for (int row = 1; row < 6; row++)
        {
            await using AtomicAction action = await ccr.BeginAsync();
            await ExecuteAsync(
                await action.OpenAsync(ccr.Database("orders")), $"INSERT INTO t VALUES ({row}); {statement}");
            await InsertAsync(await action.OpenAsync(ccr.Database("stock")), row);
            await action.CommitAsync();
            await AssertEndedAsync(row, isThere: true, orders, stock);
        }

        Assert.Single(Seen.Lines("orders cannot decide"));
    }

    [Fact]
    public async Task The_table_and_the_rights_of_the_manual_are_enough_in_MariaDB()
    {
        Db orders = await DatabaseAsync("orders", true), stock = await DatabaseAsync("stock", true);
        string user = orders.Own;
        await orders.AskAsync($"CREATE USER {user}; GRANT INSERT ON t TO {user}");
        await SetupScript.RunAsync(orders, user);
        await using CcrRuntime ccr = await StartAsync([orders with { User = user }, stock]);

        await WarmUpAsync(ccr, orders, stock);

        Assert.Equal("1", await orders.AskAsync("SELECT count(*) FROM ccr_decisions WHERE committed"));
    }

    [Fact]
    public async Task No_database_decides_where_the_node_might_not_ask_it()
    {
        Db orders = await DatabaseAsync("orders", true), stock = await DatabaseAsync("stock", true);
        DatabasesOptions known = new() { Drivers = { ["mysql"] = MySqlConnectorFactory.Instance } };
        Array.ForEach(
            [orders, stock], one => known.Databases[one.Name] = new() { Kind = "mysql", Connection = one.Text });
        Refusal denied = new(RefusalCode.NotPermitted, "This user has not the right to serve.");
        using IHost node = HostOf(
            services => services.AddCcrManager()
                .AddManagerCompanion(_ => new Refusing(new NodeDatabases(known), denied)),
            "Ccr:Node=tokyo", $"Ccr:Data={NodeFolder}");
        await node.StartAsync();
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr => ccr.UseNode(NodeFolder).UseLoggerFactory(Seen)
            .AddMariaDb("orders", orders.Text).AddMySql("stock", stock.Text));

        await AssertManagerDecidesAsync(ccr, orders, stock);

        Assert.Contains("may not register it", Assert.Single(Seen.Lines("orders cannot decide")));
        Assert.False(await orders.HasDecisionTableAsync());
    }

    private async Task AssertManagerDecidesAsync(CcrRuntime ccr, params Db[] databases)
    {
        for (int row = 1; row <= 6; row++)
        {
            Assert.Equal("manager", await WriteAsync(ccr, row, databases));
            await Task.WhenAll(databases.Select(one => ccr.Database(one.Name).Decider.Opened));
        }

        await AssertEndedAsync(6, isThere: true, databases);
    }

    /// <summary>A node's databases, which refuse a program's registration.</summary>
    private sealed class Refusing(NodeDatabases databases, Refusal refusal) : IManagerCompanion, IDatabaseDesk
    {
        public bool IsSettled => databases.IsSettled;

        public Task StartAsync(ManagerSurroundings surroundings, CancellationToken cancellation) =>
            databases.StartAsync(surroundings, cancellation);

        public void Take(SessionMessage message, Action<SessionMessage> answer)
        {
            if (message is RegisterDatabase { Kind: not "mysql" } register)
            {
                answer(new RequestRefused(register.Reference, refusal));
                return;
            }

            databases.Take(message, answer);
        }

        public Task<CallAnswer> AnswerAsync(NodeName peer, CallQuestion question) =>
            Task.FromResult(CallAnswer.Unknown("It has no databases."));

        public void ClientLeft() => databases.ClientLeft();

        public ValueTask DisposeAsync() => databases.DisposeAsync();
    }
}
