using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A log directory is copied, as into a container image. Two copies never work at the same time.</summary>
[Trait("Category", "Long")]
public sealed class CopiedLogTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string IsCopy = "is an old copy";

    private readonly PostgreSqlCluster _cluster = servers.PostgreSql;

    private string Original => Path.Combine(Folder, "a");

    private string Copy => Path.Combine(Folder, "b");

    [Theory]
    [InlineData("mariadb", false)]
    [InlineData("pgbouncer", false)]
    [InlineData("postgresql", true)]
    [InlineData("postgresql", false)]
    [InlineData("mariadb", true)]
    public async Task The_second_copy_starts_with_a_new_log_and_the_first_goes_on(string kind, bool isCopiedRunning)
    {
        Db orders = await DatabaseAsync("orders", kind == "mariadb");
        Db stock = await DatabaseAsync("stock", kind == "mariadb");
        await using PgBouncer? pooler = kind == "pgbouncer" ? await PgBouncer.StartAsync(_cluster) : null;
        string[] settings =
        [
            "Ccr:DatabasesDecide=false", .. orders.Settings, .. stock.Settings,
            .. new[] { orders, stock }.Where(_ => pooler is not null)
                .Select(one => $"ConnectionStrings:{one.Name}={pooler!.ConnectionString($"Database={one.Own}")}"),
        ];
        if (!isCopiedRunning)
        {
            await (await StartOnAsync(Original, settings)).DisposeAsync();
            await CopyAsync();
        }

        await using Worker first = await Worker.StartAsync([$"Ccr:LogFolder={Original}", .. settings]);
        await (isCopiedRunning ? CopyAsync() : Task.CompletedTask);
        await using CcrRuntime second = await StartOnAsync(Copy, settings);

        Assert.EndsWith("-1", first.NodeFolder);
        Assert.EndsWith("-2", second.NodeFolder);
        Assert.NotEmpty(Seen.Lines("another process runs the same log"));
        await WriteAsync(second, 1, orders, stock);
        first.Write(2, orders, stock);
        Assert.Equal("manager", await first.AnswerAsync());
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
        Assert.False(await orders.HasDecisionTableAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Sessions_that_linger_stop_no_start_and_their_process_stops_if_it_wakes_up(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        await using Worker frozen = await Worker.StartAsync(
            [$"Ccr:LogFolder={Original}", "Ccr:ExitOnFailure=true", .. orders.Settings]);
        await frozen.SignalAsync("STOP"); // to the server, this looks like a machine that has lost its power
        await CopyAsync();

        await using CcrRuntime next = await StartOnAsync(Copy, orders.Settings);
        Assert.EndsWith("-1", next.NodeFolder);
        await frozen.SignalAsync("CONT");

        Assert.Equal(2, await frozen.ExitCodeAsync());
        Assert.Contains(IsCopy, await frozen.Errors);
        await WriteAsync(next, 1, orders);
        Assert.Empty(Seen.Lines(IsCopy));
    }

    [Fact]
    public async Task A_restart_behind_a_pooler_keeps_its_log_and_leaves_no_lock_in_the_pool()
    {
        await using PgBouncer pooler = await PgBouncer.StartAsync(_cluster);
        Db orders = await DatabaseAsync("orders");
        string[] settings = [$"Ccr:Databases:orders:Connection={pooler.ConnectionString($"Database={orders.Own}")}"];
        await (await Worker.StartAsync([$"Ccr:LogFolder={Original}", .. settings])).DisposeAsync();

        await using CcrRuntime again = await StartOnAsync(Original, settings);

        Assert.EndsWith("-1", again.NodeFolder);
        await WriteAsync(again, 1, orders);
        Assert.Equal("0", await orders.AskAsync("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'"));
    }

    [Fact]
    public async Task A_copy_that_starts_while_its_database_is_down_stops_before_its_first_transaction()
    {
        Db orders = await DatabaseAsync("orders");
        await (await StartOnAsync(Original, orders.Settings)).DisposeAsync();
        await CopyAsync();
        await using Worker first = await Worker.StartAsync([$"Ccr:LogFolder={Original}", .. orders.Settings]);
        using TcpProxy own = new(orders.Gate.Port);
        own.Shut();
        await using CcrRuntime second = await StartOnAsync(Copy, (orders with { Gate = own }).Settings);
        own.Open();

        Exception refused = await Assert.ThrowsAnyAsync<Exception>(() => WriteAsync(second, 1, orders));

        Assert.Contains(IsCopy, refused.Message);
        Assert.False(await orders.HasAsync(1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_does_not_reuse_the_names_under_which_another_has_committed(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock", isMariaDb);
        string[] settings = [.. orders.Settings, .. stock.Settings];
        for (int run = 0; run < 2; run++)
        {
            await using (CcrRuntime ccr = await StartOnAsync(Original, settings))
            {
                Assert.EndsWith("-1", ccr.NodeFolder);
                await WarmUpAsync(ccr, orders, stock);
            }

            await (run == 0 ? CopyAsync() : Task.CompletedTask);
        }

        await using CcrRuntime second = await StartOnAsync(Copy, settings);

        Assert.EndsWith("-2", second.NodeFolder);
        Assert.NotEmpty(Seen.Lines("another copy of the log has committed"));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(3, true)]
    public async Task A_branch_of_a_copy_stops_the_manager_unless_another_role_has_named_it(uint later, bool isAssisted)
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        ManagerIdentity copy = ccr.Client.Manager! with { Epoch = ccr.Client.Manager.Epoch + later };
        AtomicActionId action = new(AeTitle.Of(copy.Node), Suffix.OfCounter(copy.Epoch, 900_000_000));
        string name = isAssisted
            ? $"{AssistedName.For(copy, action)}/7"
            : new XaName(action, new BranchId(action.Owner, Suffix.OfInteger(1)), copy).ToGid();

        await orders.AskAsync($"CREATE ROLE {orders.Own}");
        await orders.AskAsync($"SET ROLE {orders.Own}; BEGIN; PREPARE TRANSACTION '{name}'");
        await ScanAsync(ccr);
        await WriteAsync(ccr, 1, orders);
        await orders.AskAsync($"ROLLBACK PREPARED '{name}'");

        await orders.AskAsync($"BEGIN; PREPARE TRANSACTION '{name}'");
        await ScanAsync(ccr);
        Exception refused = await Assert.ThrowsAnyAsync<CcrException>(() => WriteAsync(ccr, 2, orders));
        Assert.Contains(name, refused.Message);
        await orders.AskAsync($"ROLLBACK PREPARED '{name}'");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_does_not_start_on_a_copy_of_a_running_nodes_log(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        using (IHost once = NodeOn(Original))
        {
            await once.StartAsync();
            await once.StopAsync();
        }

        await CopyAsync();
        using IHost first = NodeOn(Original);
        await first.StartAsync();
        using (IHost second = NodeOn(Copy))
        {
            Assert.Contains(IsCopy, (await Assert.ThrowsAsync<LogFailedException>(() => second.StartAsync())).Message);
        }

        await using (CcrRuntime ccr = await CcrRuntime.StartAsync(
            ccr => ccr.UseNode(Original).UseLoggerFactory(Seen).UseConfiguration(Configuration(orders.Settings))))
        {
            await WriteAsync(ccr, 1, orders);
        }

        await first.StopAsync();
        using IHost later = NodeOn(Copy);
        Assert.Contains(IsCopy, (await Assert.ThrowsAsync<LogFailedException>(() => later.StartAsync())).Message);

        IHost NodeOn(string data) => HostOf(
            services => services.AddCcrManager().AddCcrDatabases(options =>
            {
                options.Drivers["postgresql"] = Npgsql.NpgsqlFactory.Instance;
                options.Drivers["mysql"] = MySqlConnector.MySqlConnectorFactory.Instance;
            }),
            "Ccr:Node=tokyo", $"Ccr:Data={data}", $"Ccr:Databases:orders:Connection={orders.Text}",
            $"Ccr:Databases:orders:Kind={(isMariaDb ? "mysql" : "postgresql")}");
    }

    private static async Task ScanAsync(CcrRuntime ccr)
    {
        await using ManagerQueries manager = new(Path.Combine(ccr.NodeFolder, "manager.sock"), TimeProvider.System);
        await manager.AskAsync<Accomplished, ScanDatabases>(reference => new(reference), default);
    }

    private Task<CcrRuntime> StartOnAsync(string log, string[] settings) =>
        CcrRuntime.StartAsync(ccr => ccr.UseLog(log).UseLoggerFactory(Seen).UseConfiguration(Configuration(settings)));

    private async Task CopyAsync() => await TestProcess.RunAsync("cp", "-a", Original, Copy);
}
