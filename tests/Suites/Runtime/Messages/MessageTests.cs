namespace Ccr.Runtime.Tests;

[Trait("Category", "Integration")]
public sealed class PostgreSqlMessageTests(Servers servers, ITestOutputHelper output) : MessageContract(servers, output)
{
    private readonly PostgreSqlCluster _server = servers.PostgreSql;

    /// <summary>Staging and production have the same application name, and so the same transaction IDs.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_prepared_branch_of_another_deployment_on_the_server_delays_no_message()
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        await using Worker staging = await Worker.StartAsync([.. DefaultsOf(orders, stock), "Outbox=orders"]);
        await LoseAsync(staging, "KILL", orders, stock);

        await LoseReplicaAsync("KILL");

        string left = await stock.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()");
        Assert.NotEmpty(left);
        await stock.AskAsync($"COMMIT PREPARED '{left}'");
    }

    /// <summary>A rolling deployment adds a database on another server, and the new replica is killed.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_replica_that_lacks_a_database_waits_until_the_commit_has_finished_there()
    {
        Db orders = await NewAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        await using Worker lost = await Worker.StartAsync([.. DefaultsOf(orders, stock), "Outbox=orders"]);
        await LoseAsync(lost, "KILL", orders, stock);

        await StartShopAsync(Broker, orders);
        string[] early = await SweepAsync(orders);
        await StopReplicasAsync();
        await StartShopAsync(Broker, orders, stock);
        await RecoveredAsync(stock);

        Assert.DoesNotContain("2", early);
        await Broker.HasAsync("2");
    }

    [Fact]
    public async Task A_database_that_publishes_all_tables_gets_the_message_tables_only_from_the_script()
    {
        Db orders = await NewAsync("orders");
        await orders.AskAsync($"CREATE PUBLICATION everything FOR ALL TABLES; CREATE USER {orders.Own}");
        await using CcrRuntime ccr = await StartAloneAsync(Broker, orders);

        Exception refused = await Assert.ThrowsAsync<InvalidOperationException>(() => CommitAsync(ccr, "refused"));
        Assert.Matches("publishes all its tables.*ccrctl sql postgresql --user .* --messages", refused.Message);
        Assert.Equal("0", await orders.AskAsync("SELECT count(*) FROM pg_tables WHERE tablename = 'outbox'"));

        await SetupScript.RunAsync(orders, orders.Own, "--messages");
        await CommitAsync(ccr, "sent");

        await HasRowsAsync(orders, "outbox", 0);
        Assert.Equal(["sent"], Broker.Bodies);
    }

    protected override Task<Db> NewAsync(string name) => DatabaseAsync(name);

    protected override async Task CopyAsync(Db original, Db clone)
    {
        await _server.ExecuteAsync($"DROP DATABASE {clone.Own} WITH (FORCE)");
        await _server.ExecuteAsync($"CREATE DATABASE {clone.Own} TEMPLATE {original.Own}");
    }
}

[Trait("Category", "Integration")]
public sealed class MariaDbMessageTests(Servers servers, ITestOutputHelper output) : MessageContract(servers, output)
{
    /// <summary>The run with the other servers has MySQL in the place of MariaDB.</summary>
    [Fact]
    [Trait("Category", "Long")]
    [Trait("Servers", "All")]
    public async Task The_tables_and_a_takeover_work_on_all_servers()
    {
        await Replicas_that_start_together_can_all_create_the_tables();
        await The_tables_of_the_manual_are_enough_and_a_later_version_is_rejected();
        Broker.Messages.Clear();
        await Any_replica_sends_what_a_dead_one_has_left();
    }

    protected override Task<Db> NewAsync(string name) => DatabaseAsync(name, isMariaDb: true);
}

/// <summary>The long run has the default tests with MySQL, and those that are marked for all servers.</summary>
[Trait("Category", "Long")]
[Needs(CondaServers.MySql)]
public sealed class MySqlMessageTests(Servers servers, MySqlMessageTests.Server mysql, ITestOutputHelper output)
    : MessageContract(servers, output), IClassFixture<MySqlMessageTests.Server>
{
    protected override Task<Db> NewAsync(string name) => mysql.NewAsync(name);

    /// <summary>Starts when its first database is needed.</summary>
    public sealed class Server : IAsyncLifetime
    {
        private readonly List<TcpProxy> _gates = [];
        private MariaDbInstance? _server;

        public async Task<Db> NewAsync(string name)
        {
            MariaDbInstance server = _server ??= await MariaDbInstance.StartMySqlAsync();
            _gates.Add(new TcpProxy(server.Port));
            string own = $"d{_gates.Count}";
            await server.ExecuteAsync($"CREATE DATABASE {own}; CREATE TABLE {own}.t (id int)");
            return new Db(name, IsMariaDb: true, own, _gates[^1], sql => server.ScalarAsync(sql, own));
        }

        public ValueTask InitializeAsync() => ValueTask.CompletedTask;

        public async ValueTask DisposeAsync()
        {
            _gates.ForEach(gate => gate.Dispose());
            await (_server?.DisposeAsync() ?? default);
        }
    }
}
