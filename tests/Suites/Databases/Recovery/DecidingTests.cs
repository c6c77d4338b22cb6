using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Resources.Databases.Tests;

/// <summary>"orders" decides for "stock" (ADR 0012): whoever dies when, both say the same in the end.</summary>
public sealed class DecidingTests(Clusters clusters) : IClassFixture<Clusters>, IAsyncLifetime
{
    private TestNode _node = null!;
    private Owner _owner = null!;
    private ulong _decider;

    public async ValueTask InitializeAsync()
    {
        _node = await TestNode.StartNewAsync();
        await _node.RegisterAsync("tokyo.orders", clusters.Cluster, "orders");
        await _node.RegisterAsync("tokyo.stock", clusters.Cluster, "stock");
        _owner = await Owner.ConnectAsync(_node);
        await using NpgsqlConnection connection = await OpenAsync("orders");
        _decider = await DecisionTable.OpenAsync(connection, "tokyo.orders");
    }

    public async ValueTask DisposeAsync()
    {
        await _owner.DisposeAsync();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task What_was_decided_is_carried_out_when_the_owner_dies_behind_it()
    {
        int row = clusters.NewRow();
        (Work orders, Work stock, XaName name) = await PrepareAsync(row);
        await using (orders)
        await using (stock)
        {
            await orders.RunAsync(DecisionOf(name));
            await _owner.DieAsync();
            await GoneAsync(stock);
        }

        Assert.Equal((1, 1), await ValuesAsync(row));
    }

    [Fact]
    public async Task What_was_not_decided_is_rolled_back_and_cannot_be_decided_any_more()
    {
        int row = clusters.NewRow();
        (Work orders, Work stock, XaName name) = await PrepareAsync(row);
        await using (orders)
        await using (stock)
        {
            await _owner.DieAsync(); // for the manager; its connections are open, and it wakes up later
            await GoneAsync(stock);
            PostgresException late = await Assert.ThrowsAsync<PostgresException>(
                () => orders.RunAsync(DecisionOf(name)));
            Assert.Equal(PostgresErrorCodes.UniqueViolation, late.SqlState);
        }

        Assert.Equal((0, 0), await ValuesAsync(row));
    }

    [Fact]
    public async Task A_decision_that_is_just_being_committed_is_waited_for()
    {
        int row = clusters.NewRow();
        (Work orders, Work stock, XaName name) = await PrepareAsync(row);
        await using (orders)
        await using (stock)
        {
            string decision = DecisionOf(name);
            await orders.RunAsync(decision.Replace("; COMMIT", "", StringComparison.Ordinal));
            await _owner.DieAsync();
            await Until.TrueAsync(
                async () => await clusters.Cluster.ScalarAsync(
                    "SELECT count(*) FROM pg_locks WHERE NOT granted AND locktype = 'transactionid'") != "0",
                "the manager waits for the owner's transaction");
            Assert.True(await clusters.IsPreparedAsync(stock.Gid));
            await orders.RunAsync("COMMIT");
            await GoneAsync(stock);
        }

        Assert.Equal((1, 1), await ValuesAsync(row));
    }

    [Fact]
    public async Task A_scan_leaves_alone_what_is_at_work()
    {
        int row = clusters.NewRow();
        (Work orders, Work stock, XaName name) = await PrepareAsync(row);
        await using (orders)
        await using (stock)
        {
            await _node.ScanAsync();
            await _node.ScanAsync();
            Assert.True(await clusters.IsPreparedAsync(stock.Gid));
            await orders.RunAsync(DecisionOf(name));
            await stock.CommitAsync();
        }

        Assert.Equal((1, 1), await ValuesAsync(row));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task What_an_application_leaves_to_the_manager_is_ended_while_its_session_lives(bool isDecided)
    {
        int row = clusters.NewRow();
        (Work orders, Work stock, XaName name) = await PrepareAsync(row);
        await using (orders)
        await using (stock)
        {
            await orders.RunAsync(isDecided ? DecisionOf(name) : "ROLLBACK");
            _owner.Enlist(name.Action, new ApplicationBranch("tokyo.stock", name.Branch, $"pid={stock.Pid};xid=0"));
            _owner.Done("tokyo.stock", name, DoneOutcome.HandedOver);
            _owner.RollBackBlindly(name.Action);
            await GoneAsync(stock);
        }

        Assert.Equal(isDecided ? (1, 1) : (0, 0), await ValuesAsync(row));
    }

    [Fact]
    public async Task Where_nobody_knows_who_decides_the_branch_waits_and_an_operator_ends_it()
    {
        int row = clusters.NewRow();
        _decider = 4711;
        (Work orders, Work stock, XaName _) = await PrepareAsync(row);
        await using (orders)
        await using (stock)
        {
            await _owner.DieAsync();
            await _node.ScanAsync();
            Orphans orphans = await _node.AskAsync<Orphans>(new AskOrphans(1, "tokyo.stock"));
            Orphan orphan = Assert.Single(orphans.Items, one => one.Name == stock.Gid);
            Assert.Contains("not registered at this node", orphan.Verdict, StringComparison.Ordinal);
            await _node.AskAsync<Accomplished>(
                new ResolveOrphan(1, "tokyo.stock", stock.Gid, OrphanDecision.Rollback, "test"));
            Assert.False(await clusters.IsPreparedAsync(stock.Gid));
        }

        Assert.Equal((0, 0), await ValuesAsync(row));
    }

    [Fact]
    public async Task Old_decisions_are_forgotten_but_for_those_that_a_branch_waits_for()
    {
        (Work orders, Work stock, XaName waiting) = await PrepareAsync(clusters.NewRow());
        await using (orders)
        await using (stock)
        {
            Guid needed = DecisionTable.KeyOf(waiting);
            Guid old = DecisionTable.KeyOf(_owner.Name(_owner.NewAction(), 1));
            Guid young = DecisionTable.KeyOf(_owner.Name(_owner.NewAction(), 1));
            await clusters.Cluster.ExecuteAsync(
                $"INSERT INTO ccr.decisions VALUES ('{needed}', true, now() - interval '1 h'), "
                + $"('{old}', true, now() - interval '1 h'), ('{young}', true, now())", "orders");
            await using NpgsqlConnection connection = await OpenAsync("orders");
            string clock = (await DecisionTable.ClockAsync(connection))!;
            Assert.Equal(1, await DecisionTable.SweepAsync(connection, _owner.Manager.Log, clock, [needed], "test"));
            Assert.Equal("2", await clusters.Cluster.ScalarAsync(
                $"SELECT count(*) FROM ccr.decisions WHERE action IN ('{needed}', '{young}')", "orders"));
            await stock.RunAsync($"ROLLBACK PREPARED '{stock.Gid}'");
        }
    }

    [Fact]
    public async Task A_fence_stands_as_long_as_a_connection_that_it_keeps_out()
    {
        await using NpgsqlConnection older = await OpenAsync("orders");
        Guid action = DecisionTable.KeyOf(_owner.Name(_owner.NewAction(), 1));
        await clusters.Cluster.ExecuteAsync(
            $"INSERT INTO ccr.decisions VALUES ('{action}', false, now() - interval '1 h')", "orders");
        string count = $"SELECT count(*) FROM ccr.decisions WHERE action = '{action}'";
        await using NpgsqlConnection connection = await OpenAsync("orders");
        string clock = (await DecisionTable.ClockAsync(connection))!;
        await DecisionTable.SweepAsync(connection, _owner.Manager.Log, clock, [], "test");
        Assert.Equal("0", await clusters.Cluster.ScalarAsync(count, "orders")); // all connections are younger

        await clusters.Cluster.ExecuteAsync(
            $"INSERT INTO ccr.decisions VALUES ('{action}', false, now() - interval '0 s')", "orders");
        string later = $"{clock[..4].Replace('2', '3')}{clock[4..]}"; // a thousand years on
        await DecisionTable.SweepAsync(connection, _owner.Manager.Log, later, [], "test");
        Assert.Equal("1", await clusters.Cluster.ScalarAsync(count, "orders"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_application_that_says_who_decides_needs_the_manager_for_its_first_action_only(bool keeps)
    {
        await using NpgsqlDataSource first = Source("orders"), second = Source("stock");
        XaDatabase orders = new("tokyo.orders", first, PostgreSqlDialect.Instance) { KeepsStatements = keeps };
        XaDatabase stock = new("tokyo.stock", second, PostgreSqlDialect.Instance) { DecidedBy = orders };
        await using CcrClient client = await CcrClient.ConnectAsync(_node.Layout.ManagerSocket);
        int row = clusters.NewRow(), done = 0;
        await Until.TrueAsync(
            async () =>
            {
                AtomicActionId action = await AddAsync(client, row, orders, stock);
                done++;
                return await clusters.Cluster.ScalarAsync(
                    $"SELECT count(*) FROM ccr.decisions WHERE action = '{AssistedName.For(client.Manager!, action)}'",
                    "orders") == "1";
            },
            "orders decides");
        Assert.True(done > 1, "nobody has shown that the manager knows the databases");
        Assert.Equal((done, done), await ValuesAsync(row));
        Assert.Equal(0, await Clusters.PreparedAsync(clusters.Cluster));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_statement_that_ended_the_deciding_transaction_leaves_nothing_to_decide(bool keeps)
    {
        int row = clusters.NewRow();
        (Work orders, Work stock, XaName name) = await PrepareAsync(row);
        await using (orders)
        await using (stock)
        {
            await orders.RunAsync("ROLLBACK");
            OnePhaseResult over = await PostgreSqlDialect.Instance.DecideAsync(
                orders.Connection, DecisionTable.KeyOf(name), new DriverUse(Blocks: false, keeps));
            Assert.Equal(OnePhaseOutcome.RolledBack, over.Outcome);
            Assert.Equal(RefusalCode.WrongState, over.Refusal.Code);
            await _owner.DieAsync();
            await GoneAsync(stock);
        }

        Assert.Equal((0, 0), await ValuesAsync(row));
    }

    private static string DecisionOf(XaName name) =>
        $"INSERT INTO ccr.decisions (action, committed) VALUES ('{DecisionTable.KeyOf(name)}', true); COMMIT";

    private static async Task<AtomicActionId> AddAsync(CcrClient client, int row, params XaDatabase[] databases)
    {
        await using AtomicAction action = await client.OpenAsync();
        foreach (XaDatabase database in databases)
        {
            XaConnection connection = await action.OpenAsync(database);
            await using System.Data.Common.DbCommand command = connection.CreateCommand();
            command.CommandText = $"UPDATE t SET v = v + 1 WHERE id = {row}";
            await command.ExecuteNonQueryAsync();
        }

        Assert.True((await action.TransCloseAsync()).IsCommitted);
        return action.Id;
    }

    /// <summary>
    /// An open transaction at "orders", and a prepared branch at "stock" that "orders" decides about.
    /// </summary>
    private async Task<(Work Orders, Work Stock, XaName Name)> PrepareAsync(int row)
    {
        XaName name = _owner.Name(_owner.NewAction(), 2) with { DecidedBy = _decider };
        Work orders = await Work.BeginAsync(
            clusters.Cluster.ConnectionString("orders"), "tokyo.orders", "", row);
        Work stock = await Work.BeginAsync(
            clusters.Cluster.ConnectionString("stock"), "tokyo.stock", name.ToGid(), row);
        await stock.PrepareAsync();
        return (orders, stock, name);
    }

    private async Task<(int, int)> ValuesAsync(int row) =>
        (await clusters.ValueOfAsync("orders", row), await clusters.ValueOfAsync("stock", row));

    private Task GoneAsync(Work work) =>
        Until.TrueAsync(async () => !await clusters.IsPreparedAsync(work.Gid), $"{work.Gid} is ended");

    private async Task<NpgsqlConnection> OpenAsync(string database)
    {
        NpgsqlConnection connection = new(clusters.Cluster.ConnectionString(database) + ";Pooling=false;Enlist=false");
        await connection.OpenAsync();
        return connection;
    }

    private NpgsqlDataSource Source(string database) =>
        NpgsqlDataSource.Create(clusters.Cluster.ConnectionString(database) + ";Enlist=false");
}
