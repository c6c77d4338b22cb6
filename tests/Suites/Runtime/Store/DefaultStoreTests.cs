using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Files;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Where the log is kept when the program does not say.</summary>
[Trait("Category", "Integration")]
public sealed class DefaultStoreTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string Kept = "The log of shop is kept in";
    private const int UnreadableStore = 1213;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_first_database_gets_the_log_and_keeps_it_when_the_order_changes(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb);
        await using (CcrRuntime ccr = await StartInOrderAsync(stock, orders))
        {
            await using AtomicAction action = await ccr.Client.TransOpenAsync([]);
            await action.CommitAsync();
            await using ManagerQueries ccrctl = new(Path.Combine(ccr.NodeFolder, "manager.sock"), TimeProvider.System);
            await ccrctl.AskAsync<Actions, AskActions>(
                reference => new AskActions(reference, null, Held: true, 1), Wait.Token());
            await Until.TrueAsync(
                () => new FileInfo(Path.Combine(ccr.NodeFolder, "trace", "trace.0")).Length > 0, "it is traced");
        }

        Assert.Contains("the database stock, because it is the first one", Assert.Single(Seen.Lines(Kept)));
        await using (CcrRuntime ccr = await StartInOrderAsync(orders, stock))
        {
            await WriteAsync(ccr, 1, orders, stock);
        }

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Contains("the database stock, because it has the application's slots", Seen.Lines(Kept)[1]);
        Assert.False(await HasStoreAsync(orders));
        Assert.False(Directory.Exists(UsualRoot));
    }

    [Theory]
    [InlineData("Ccr:LogFolder=ROOT", "", nameof(StoreRule.Named))]
    [InlineData("CcrEmbedded:Root=ROOT", "", nameof(StoreRule.Named))]
    [InlineData(InLog, "", nameof(StoreRule.NoTables))]
    [InlineData("Ccr:Peers:shop-1=127.0.0.1:1", "", nameof(StoreRule.OwnPeer))]
    [InlineData("", "peers", nameof(StoreRule.ExistingLog))]
    [InlineData("", "tls/node.crt", nameof(StoreRule.ExistingLog))]
    [InlineData("", "files-state/incarnation", nameof(StoreRule.ExistingLog))]
    public async Task A_directory_stays_the_store(string setting, string existing, string rule)
    {
        Db orders = await DatabaseAsync("orders");
        if (existing.Length > 0)
        {
            FileInfo file = new(Path.Combine(UsualRoot, "shop-2", existing));
            file.Directory!.Create();
            await File.WriteAllTextAsync(file.FullName, "");
        }

        IHost host = await StartReplicaAsync(
            [.. DefaultsOf(orders), setting.Replace("ROOT", UsualRoot, StringComparison.Ordinal)]);

        Assert.Equal(Path.Combine(UsualRoot, "shop-1"), CcrOf(host).NodeFolder);
        Assert.Equal($"the directory {UsualRoot}", Assert.Single(Stores));
        Assert.Equal(Enum.Parse<StoreRule>(rule), StoreChoice.Of(CcrOf(host).Setup.Store).Rule);
        Assert.False(await HasStoreAsync(orders));
    }

    [Fact]
    public async Task A_file_Server_gets_a_manager_with_a_directory_or_is_refused()
    {
        Db orders = await DatabaseAsync("orders");
        using IHost host = HostOf(services => services.AddCcr().AddCcrFiles(_ => { }), DefaultsOf(orders));
        Assert.Equal(Path.Combine(UsualRoot, "shop-1"), CcrOf(host).NodeFolder);

        await using CcrRuntime replica = await StartInOrderAsync(orders);
        Assert.Contains("UseLog", new FileServerOptions { Node = "shop-r1", Data = replica.NodeFolder }.Complaint());
    }

    [Fact]
    public async Task Databases_that_may_not_get_the_tables_are_passed_over()
    {
        Db denied = await LimitedAsync("a", isMariaDb: false), other = await LimitedAsync("b", isMariaDb: true);
        Db published = await DatabaseAsync("c"), stock = await DatabaseAsync("stock");
        await published.AskAsync("CREATE PUBLICATION everything FOR ALL TABLES");

        await using (CcrRuntime ccr = await StartInOrderAsync(denied, other, published))
        {
            Assert.Equal(Path.Combine(UsualRoot, "shop-1"), ccr.NodeFolder);
            await WriteAsync(ccr, 1, denied, other, published);
        }

        await (await StartInOrderAsync(denied, other, published, stock)).DisposeAsync();

        await AssertEndedAsync(1, isThere: true, denied, other, published);
        Assert.Matches("directory .* a: .*GRANT.* b: .*ccr_slots.* c: It would publish", Seen.Lines(Kept)[0]);
        Assert.Matches(" a: .*ccrctl sql.* b: .*ccrctl sql.* c: ", Seen.Lines(Kept)[0]);
        Assert.Equal("the database stock", Stores[1]);
        Assert.False(await HasStoreAsync(published));
    }

    [Fact]
    public async Task A_port_that_is_in_use_fails_the_start()
    {
        Db orders = await DatabaseAsync("orders");

        IOException failure = await Assert.ThrowsAsync<IOException>(
            () => StartReplicaAsync([.. SettingsOf(orders), $"Ccr:Listen=127.0.0.1:{orders.Gate.Port}"]));

        Assert.Contains("Cannot listen on", failure.Message);
    }

    [Fact]
    public async Task Tables_that_may_not_be_read_get_a_warning()
    {
        Db limited = await LimitedAsync("orders", isMariaDb: false);
        await limited.AskAsync("CREATE SCHEMA ccr; CREATE TABLE ccr.slots (); CREATE TABLE ccr.log ()");

        await StartReplicaAsync(DefaultsOf(limited));

        await Until.TrueAsync(() => Seen.Values(UnreadableStore, "Why").Length > 0, "it warns", 60_000);
        Assert.Contains("GRANT SELECT", Assert.Single(Seen.Values(UnreadableStore, "Why")));
    }

    [Fact]
    public async Task Nothing_is_chosen_while_a_database_that_may_have_the_slots_is_down()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await (await StartInOrderAsync(stock)).DisposeAsync();
        stock.Gate.Shut();

        IHost host = await StartReplicaAsync(DefaultsOf(orders, stock));

        Assert.Matches("^Unhealthy .*the database stock may hold it", await HealthAsync(host));
        await WriteAsync(CcrOf(host), 1, orders);
        await Assert.ThrowsAsync<CcrManagerLostException>(() => WriteAsync(CcrOf(host), 2, orders, stock));
        stock.Gate.Open();
        await BecomesAsync(host, HealthStatus.Healthy);
        await WriteAsync(CcrOf(host), 2, orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
        Assert.False(await HasStoreAsync(orders));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_start_whose_first_connection_times_out_still_opens_its_log()
    {
        Db orders = await DatabaseAsync("orders");
        await (await StartInOrderAsync(orders)).DisposeAsync();
        Task login = orders.Gate.SwallowAsync(StoreSql.SessionName);
        Task<CcrRuntime> start = StartInOrderAsync(orders with { User = $"{orders.User};Timeout=5" });
        await login;
        orders.Gate.Open();

        await using CcrRuntime ccr = await start;

        Assert.Empty(Seen.Lines("is chosen later"));
        Assert.Equal("1", await orders.AskAsync("SELECT count(*) FROM ccr.slots WHERE status <> 'free'"));
    }

    [Fact]
    public async Task A_database_that_comes_up_late_and_cannot_hold_the_log_leaves_it_to_a_directory()
    {
        Db orders = await LimitedAsync("orders", isMariaDb: false), stock = await LimitedAsync("stock", false);
        orders.Gate.Shut();
        IHost host = await StartReplicaAsync(DefaultsOf(orders, stock));

        orders.Gate.Open();

        await BecomesAsync(host, HealthStatus.Degraded, "is in the directory");
        Assert.Equal("manager", await WriteAsync(CcrOf(host), 1, orders, stock));
        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Equal(Path.Combine(UsualRoot, "shop-1"), CcrOf(host).NodeFolder);
    }

    private static async Task<bool> HasStoreAsync(Db database) => await database.AskAsync(
        database.IsMariaDb ? "SHOW TABLES LIKE 'ccr_slots'" : "SELECT to_regclass('ccr.slots')::text") != "";

    private Task<CcrRuntime> StartInOrderAsync(params Db[] databases) => CcrRuntime.StartAsync(ccr =>
    {
        ccr.UseName("shop").UseLoggerFactory(Seen);
        foreach (Db one in databases)
        {
            _ = one.IsMariaDb ? ccr.AddMariaDb(one.Name, one.Text) : ccr.AddPostgreSql(one.Name, one.Text);
        }
    });

    /// <summary>A database whose user may not create tables.</summary>
    private async Task<Db> LimitedAsync(string name, bool isMariaDb)
    {
        Db made = await DatabaseAsync(name, isMariaDb);
        await made.AskAsync($"CREATE USER {made.Own}" + (isMariaDb
            ? $"; GRANT SELECT, INSERT ON {made.Own}.* TO {made.Own}; "
                + $"GRANT {MariaDb.RequiredPrivileges} ON *.* TO {made.Own}"
            : " IN ROLE pg_read_all_stats"));
        return made with { User = made.Own };
    }
}
