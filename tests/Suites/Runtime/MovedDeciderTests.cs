namespace Ccr.Runtime.Tests;

/// <summary>A deciding database gets another identity from pg_upgrade, or from a dump and restore.</summary>
public sealed class MovedDeciderTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_branch_that_names_the_former_identity_is_ended_as_it_was_decided(bool commits)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker worker = await StartWorkerAsync(orders, stock);
        await worker.WarmUpAsync(orders, stock);
        Task held = commits ? stock.Gate.SwallowAsync(stock.SecondPhase) : orders.Gate.SwallowAsync(orders.Deciding);
        worker.Write(1, orders, stock);
        await held;
        await worker.KillAsync();
        await stock.AskAsync($"CREATE DATABASE {orders.Own}_copy TEMPLATE {orders.Own}");
        await stock.AskAsync($"DROP DATABASE {orders.Own}");
        await stock.AskAsync($"ALTER DATABASE {orders.Own}_copy RENAME TO {orders.Own}");
        Array.ForEach([orders, stock], one => one.Gate.Open());

        await using CcrRuntime ccr = await StartAsync([orders, stock]);

        await AssertEndedAsync(1, commits, orders, stock);
    }
}
