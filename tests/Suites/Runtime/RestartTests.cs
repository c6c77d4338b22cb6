namespace Ccr.Runtime.Tests;

/// <summary>A program is killed within a commit. Its next start returns only when that commit has ended.</summary>
public sealed class RestartTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [Needs("Linux")] // its log is in a directory
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Killed_between_the_commits_both_rows_are_there_after_the_start(
        bool databaseDecides, bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        Db stock = await DatabaseAsync("stock", isMariaDb);
        await using Worker worker = await StartWorkerAsync(orders, stock);
        if (databaseDecides)
        {
            await worker.WarmUpAsync(orders, stock);
        }

        await KillBetweenAsync(worker, orders, stock);

        await using CcrRuntime again = await StartAsync([orders, stock]);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Equal(worker.NodeFolder, again.NodeFolder); // although this program has another name
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Killed_before_the_decision_no_row_is_there_after_the_start()
    {
        Db orders = await DatabaseAsync("orders", isMariaDb: true), stock = await DatabaseAsync("stock");
        await using Worker worker = await StartWorkerAsync(orders, stock);
        await worker.WarmUpAsync(orders, stock);
        Task deciding = orders.Gate.SwallowAsync(orders.Deciding);
        worker.Write(1, orders, stock);
        await deciding;
        await worker.KillAsync();
        Assert.True(await stock.HasPreparedAsync());

        await using CcrRuntime again = await StartAsync([orders, stock]);
        await AssertEndedAsync(1, isThere: false, orders, stock);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_start_also_finishes_the_log_of_a_dead_neighbour_and_only_once()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        CcrRuntime first = await StartAsync([orders, stock]);
        await using Worker second = await StartWorkerAsync(orders, stock);
        await first.DisposeAsync();
        await KillBetweenAsync(second, orders, stock);

        for (int run = 0; run < 2; run++)
        {
            await using CcrRuntime again = await StartAsync([orders, stock]);
            await AssertEndedAsync(1, isThere: true, orders, stock);
            Assert.NotEqual(second.NodeFolder, again.NodeFolder);
            Assert.Single(Seen.Lines("Adopted:"));
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_database_that_is_down_stops_no_start_and_is_finished_before_the_end()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using (CcrRuntime first = await StartAsync([orders, stock]))
        {
            Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
            Task writing = Task.Run(() => WriteAsync(first, 1, orders, stock));
            await held;
            stock.Gate.Shut();
            await writing;
        }

        Assert.Single(Seen.Lines("Rows may stay locked until the program runs again. stock"));
        await using (await StartAsync([orders, stock]))
        {
            Assert.Single(Seen.Lines("Recovery is not finished"));
            stock.Gate.Open();
        }

        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    private static async Task KillBetweenAsync(Worker worker, Db orders, Db stock)
    {
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        worker.Write(1, orders, stock);
        await held;
        await Until.TrueAsync(() => orders.HasAsync(1), "the first commit");
        await worker.KillAsync();
        stock.Gate.Open();
        Assert.True(await stock.HasPreparedAsync());
    }
}
