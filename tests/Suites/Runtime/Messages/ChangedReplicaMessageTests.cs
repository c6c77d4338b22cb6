using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>The replica that sweeps cannot scan all that the writer's transaction has used.</summary>
[Trait("Category", "Long")]
public sealed class ChangedReplicaMessageTests(Servers servers, ITestOutputHelper output)
    : MessagesTest(servers, output)
{
    private static readonly string[] Quick = ["CcrEmbedded:LookIntervalMs=200", "CcrEmbedded:QuietMs=200"];

    private readonly Broker _down = new() { IsDown = true };

    [Theory]
    [InlineData("directory", "database")]
    [InlineData("standalone", "database")]
    [InlineData("two stores", "tenant")]
    [InlineData("database", "added")]
    public async Task A_message_waits_until_its_writer_has_finished(string store, string use)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        using IHost? node = store == "node" ? await StartNodeAsync() : null;
        using Demo.LocalEtcd? etcd = store == "etcd" ? new(1) : null;
        await (etcd?.StartAsync() ?? Task.CompletedTask);
        string[] settings = await SettingsAsync(store, orders);
        CcrRuntime writer = await StartAsync(
            _down, [.. settings, .. use == "database" ? stock.Settings : []],
            ccr => Join(use == "tenant" ? ccr.AddMariaDbTenants((_, _) => Task.FromResult<string?>(stock.Text)) : ccr));
        await StartAsync(Broker, store is "two stores" or "standalone" ? DefaultsOf(orders) : settings, Join);
        XaDatabase database = use != "added" ? await writer.DatabaseAsync("stock")
            : XaDatabase.MariaDb("stock", $"{stock.Text};Pooling=false");

        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task sale = Task.Run(async () =>
        {
            using TransactionScope scope = Scope();
            await InsertAsync(await writer.OpenAsync("orders"), 1);
            await SendAsync(writer, "sold");
            await InsertAsync(await database.OpenAsync(), 1);
            scope.Complete();
        });
        await await Task.WhenAny(held, sale);
        await HasRowsAsync(orders, "outbox", 1);
        string[] early = await SweepAsync(orders);
        stock.Gate.Shut();
        stock.Gate.Open();
        await sale;
        await RecoveredAsync(stock);

        Assert.Empty(early);
        await Broker.HasAsync("sold");
        await StopReplicasAsync();
        await (node?.StopAsync() ?? Task.CompletedTask);

        void Join(CcrBuilder ccr) => _ = etcd is null ? ccr : ccr.UseCluster(etcd.Urls);
    }

    [Theory]
    [InlineData("directory", "tenant")]
    [InlineData("etcd", "tenant")]
    [InlineData("node", "tenant")]
    [InlineData("two stores", "database")]
    [Needs("etcd")]
    public Task It_also_waits_in_other_combinations(string store, string use) =>
        A_message_waits_until_its_writer_has_finished(store, use);

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_row_names_a_database_that_joins_later_or_nothing_commits(bool isMariaDb, bool isDenied)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        CcrRuntime writer = await StartAsync(Broker, [.. SettingsOf(orders), InLog]);
        await writer.RunAsync(async _ => await SendAsync(writer, "first"));
        await Broker.HasAsync("first");
        XaDatabase added = XaDatabase.PostgreSql("stock", $"{stock.Text};Pooling=false");
        await orders.AskAsync(isDenied ? "ALTER TABLE ccr.outbox ADD CHECK (action NOT LIKE '% added%')" : "SELECT 1");
        Task held = isDenied ? Task.CompletedTask : stock.Gate.SwallowAsync(stock.SecondPhase);

        Task<Exception?> sale = Record.ExceptionAsync(() => Task.Run(async () =>
        {
            using TransactionScope scope = Scope();
            await InsertAsync(await writer.OpenAsync("orders"), 1);
            await SendAsync(writer, "sold");
            await InsertAsync(await added.OpenAsync(), 1);
            scope.Complete();
        })).AsTask();

        await held;
        if (!isDenied)
        {
            await HasRowsAsync(orders, "outbox", 1, "action LIKE '% added%'");
            stock.Gate.Shut();
            stock.Gate.Open();
        }

        Assert.Equal(isDenied, await sale is TransactionAbortedException);
        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: !isDenied, orders, stock);
    }

    /// <summary>These logs have the connection string of the database that the new version has removed.</summary>
    [Theory]
    [InlineData("node")]
    public async Task The_manager_of_a_dead_writer_shows_when_it_has_finished(string store)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        string[] settings = await SettingsAsync(store, orders);
        using IHost? node = store == "node" ? await StartNodeAsync() : null;
        await using Worker lost = await Worker.StartAsync([.. settings, .. stock.Settings, "Outbox=orders"]);
        await HoldCommitAsync(lost, orders, stock);
        await StartAsync(Broker, settings);
        await lost.KillAsync();

        string[] early = await SweepAsync(orders);
        stock.Gate.Shut();
        stock.Gate.Open();
        await RecoveredAsync(stock);

        Assert.DoesNotContain("2", early);
        await Broker.HasAsync("2");
        await StopReplicasAsync();
        await (node?.StopAsync() ?? Task.CompletedTask);
    }

    [Fact]
    public Task So_does_the_manager_of_an_adopted_directory() =>
        The_manager_of_a_dead_writer_shows_when_it_has_finished("directory");

    [Theory]
    [InlineData("directory")]
    [InlineData("database")]
    public async Task A_free_slot_has_finished_its_transactions(string store)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = await SettingsAsync(store, orders);
        await StartAsync(Broker, settings);

        await LeaveAsync([.. settings, .. stock.Settings], orders);

        await Broker.HasAsync("left");
    }

    [Theory]
    [InlineData("directory")]
    [InlineData("database")]
    public async Task The_next_start_sends_the_backlog_of_a_version_with_tenants_and_another_database(string store)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        string[] settings = await SettingsAsync(store, orders);
        await LeaveAsync(
            [.. settings, .. stock.Settings], orders,
            ccr => ccr.AddPostgreSqlTenants((_, _) => Task.FromResult<string?>(null)));
        stock.Gate.Shut();

        await StartAsync(Broker, settings);

        await Broker.HasAsync("left");
    }

    /// <summary>A version that lacks a database gives the free slot a new log. No sweep sees the slot before.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task The_proof_of_a_free_slot_outlasts_its_next_owners_and_logs(int newLogs)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        await LeaveAsync(DefaultsOf(orders, stock), orders);
        if (newLogs > 0)
        {
            await (await StartReplicaAsync(DefaultsOf(orders, stock with { Name = "warehouse" }))).StopAsync();
        }

        await StartReplicaAsync(newLogs > 0 ? DefaultsOf(orders) : DefaultsOf(orders, stock));
        Assert.Equal(newLogs, Seen.Values(1411, "Node").Length);

        await StartAsync(Broker, DefaultsOf(orders));

        await Broker.HasAsync("left");
    }

    [Fact]
    public async Task Without_the_log_a_replica_with_a_renamed_and_an_added_database_sends()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await LeaveAsync([.. DefaultsOf(orders, stock), $"Ccr:LogFolder={Folder}/lost"], orders);

        await StartShopAsync(Broker, orders, stock with { Name = "warehouse" }, await DatabaseAsync("prices"));

        await Broker.HasAsync("left");
    }

    /// <summary>The new log has the same slot's name, and the same name for another database.</summary>
    [Fact]
    public async Task Without_any_proof_the_report_names_the_command_that_sends()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await LeaveAsync([.. DefaultsOf(orders, stock), $"Ccr:LogFolder={Folder}/lost"], orders);
        CcrRuntime ccr = await StartAsync(
            Broker, [.. DefaultsOf(orders, await DatabaseAsync("stock")), $"Ccr:LogFolder={Folder}/new"]);

        Assert.Empty(await SweepAsync(orders));
        await ProblemAsync(ccr, ProblemKinds.OutboxBacklog, "ccrctl messages resend --unconfirmed");
        Assert.Equal(1, (int)(await CcrctlAsync(0, orders, "resend", "--unconfirmed"))!["count"]!);

        await Broker.HasAsync("left");
    }

    /// <summary>Leaves the row of a writer that has stopped without marking it as finished.</summary>
    private async Task LeaveAsync(string[] settings, Db orders, Action<CcrBuilder>? more = null)
    {
        IHost writer = await StartReplicaAsync(settings, (ccr => ccr.AddOutbox("orders", _down)) + more);
        await CcrOf(writer).RunAsync(async cancel =>
        {
            await SendAsync(CcrOf(writer), "left");
            await ExecuteAsync(
                await CcrOf(writer).OpenAsync("orders", cancel), "UPDATE ccr.outbox SET application = 'hidden'");
        });
        await writer.StopAsync();
        await orders.AskAsync("UPDATE ccr.outbox SET application = 'shop', created_at = '2020-01-01'");
    }

    private async Task<CcrRuntime> StartAsync(Broker broker, string[] settings, Action<CcrBuilder>? more = null) =>
        CcrOf(await StartReplicaAsync([.. settings, .. Quick], (ccr => ccr.AddOutbox("orders", broker)) + more));

    private async Task<string[]> SettingsAsync(string store, Db orders)
    {
        switch (store)
        {
            case "directory":
                return [.. DefaultsOf(orders), $"Ccr:LogFolder={Folder}/logs"];
            case "node":
                return [.. DefaultsOf(orders), $"Ccr:NodeFolder={NodeFolder}"];
            case "standalone":
                Db logs = await DatabaseAsync("logs");
                logs.Gate.Shut();
                return SettingsOf(logs, orders);
            case "two stores":
                return SettingsOf(await DatabaseAsync("logs"), orders);
            default:
                return DefaultsOf(orders);
        }
    }
}
