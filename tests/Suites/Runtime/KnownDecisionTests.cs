using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>orders has decided, and the program was killed with its branch at stock still prepared.</summary>
[Trait("Category", "Long")]
public sealed class KnownDecisionTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task The_deciding_database_cannot_be_removed_or_replaced_while_the_other_is_down()
    {
        (Db orders, Db stock, _) = await HalfCommittedAsync();
        Db other = await DatabaseAsync("orders");
        stock.Gate.Shut();
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await using ManagerQueries manager = new(Path.Combine(ccr.NodeFolder, "manager.sock"), TimeProvider.System);
        RegisterDatabase remove = new(0, "orders", "removed", "", "", "") { Removal = DatabaseRemoval.WhenClean };

        foreach (RegisterDatabase order in new[]
        {
            remove, remove with { Removal = DatabaseRemoval.Gone }, new(0, "orders", "postgresql", other.Text, "", ""),
        })
        {
            string why = (await Assert.ThrowsAsync<CcrRefusedException>(() => AskAsync(order))).Message;
            Assert.StartsWith("orders holds commit decisions, and stock cannot be checked", why);
            Assert.Matches("Check that stock is running.*remove stock --gone$", why);
        }

        stock.Gate.Open();
        await FinishedAsync(orders, stock);
        await AskAsync(remove);

        Task<Accomplished> AskAsync(RegisterDatabase order) => manager
            .AskAsync<Accomplished, RegisterDatabase>(reference => order with { Reference = reference }, default);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deciding_database_that_is_not_configured_is_served_until_it_is_not_needed(bool isPlainNode)
    {
        (Db orders, Db stock, string folder) = await HalfCommittedAsync();
        stock.Gate.Shut();
        await using CcrRuntime? ccr = isPlainNode ? null : await StartAsync([stock]);
        using IHost? node = !isPlainNode ? null : HostOf(
            services => services.AddCcrManager()
                .AddCcrDatabases(options => options.Drivers["postgresql"] = Npgsql.NpgsqlFactory.Instance),
            $"Ccr:Node={Path.GetFileName(folder)}", $"Ccr:Data={folder}");
        await (node?.StartAsync() ?? Task.CompletedTask);
        await Until.TrueAsync(
            () => Seen.Lines("orders holds commit decisions").Length
                + Seen.Lines("orders is no longer registered").Length > 0,
            "the manager has tried to take it out");

        Assert.Empty(Seen.Lines("orders is no longer registered"));
        stock.Gate.Open();
        await FinishedAsync(orders, stock);
        await Until.TrueAsync(() => Seen.Lines("orders is no longer registered").Length > 0, "it is taken out");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_decision_about_a_lost_logs_branch_is_shown_and_used(bool isMariaDb)
    {
        (Db orders, Db stock, string folder) = await HalfCommittedAsync(isMariaDb);
        Directory.Delete(folder, recursive: true);
        await using CcrRuntime ccr = await StartAsync(
            [orders, stock], ccr => ccr.UseName(Path.GetFileName(folder)[..^2]));
        await using ManagerQueries manager = new(Path.Combine(ccr.NodeFolder, "manager.sock"), TimeProvider.System);

        Orphan orphan = Assert.Single(
            (await manager.AskAsync<Orphans, AskOrphans>(reference => new(reference, "stock"), default)).Items);
        Assert.Matches("^not mine: promised to another log.*orders says committed", orphan.Verdict);
        Assert.DoesNotContain(Seen.Lines("Warning"), line => line.Contains("is not its own", StringComparison.Ordinal));
        Assert.Contains(
            "would split it",
            (await Assert.ThrowsAsync<CcrRefusedException>(() => ResolveAsync(OrphanDecision.Rollback))).Message);
        await ResolveAsync(OrphanDecision.AsLogged);
        await AssertEndedAsync(1, isThere: true, orders, stock);

        Task<Accomplished> ResolveAsync(OrphanDecision decision) => manager.AskAsync<Accomplished, ResolveOrphan>(
            reference => new(reference, "stock", orphan.Name, decision, "test"), default);
    }

    [Fact]
    public async Task A_lost_logs_branch_is_not_rolled_back_by_hand_while_its_decision_cannot_be_read()
    {
        (Db orders, Db stock, string folder) = await HalfCommittedAsync();
        Directory.Delete(folder, recursive: true);
        await using CcrRuntime ccr = await StartAsync(
            [orders, stock], ccr => ccr.UseName(Path.GetFileName(folder)[..^2]));
        await using ManagerQueries manager = new(Path.Combine(ccr.NodeFolder, "manager.sock"), TimeProvider.System);
        string name = await stock.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()");
        orders.Gate.Shut();

        Assert.StartsWith(
            "The database orders may have committed",
            (await Assert.ThrowsAsync<CcrRefusedException>(() => ResolveAsync(OrphanDecision.Rollback))).Message);

        orders.Gate.Open();
        await Until.TrueAsync( // the manager may first meet a connection that the gate has cut
            async () => await Record.ExceptionAsync(() => ResolveAsync(OrphanDecision.AsLogged)) is null,
            "the decision is read again");
        await AssertEndedAsync(1, isThere: true, orders, stock);

        Task<Accomplished> ResolveAsync(OrphanDecision decision) => manager.AskAsync<Accomplished, ResolveOrphan>(
            reference => new(reference, "stock", name, decision, "test"), default);
    }

    private static async Task FinishedAsync(Db orders, Db stock)
    {
        await Until.TrueAsync(async () => !await stock.HasPreparedAsync(), "the branch is finished");
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    private async Task<(Db Orders, Db Stock, string NodeFolder)> HalfCommittedAsync(bool isMariaDb = false)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        await using Worker worker = await StartWorkerAsync(orders, stock);
        await worker.WarmUpAsync(orders, stock);

        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        worker.Write(1, orders, stock);
        await held;
        await worker.KillAsync();
        stock.Gate.Open();
        return (orders, stock, worker.NodeFolder);
    }
}
