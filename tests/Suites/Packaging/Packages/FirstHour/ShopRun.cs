namespace Ccr.Packages.FirstHour;

/// <summary>The two servers of the README's program, at the ports that its commands name.</summary>
internal sealed class ShopRun(ReadmeShop shop, PostgreSqlCluster orders, PostgreSqlCluster stock, int commits)
    : IAsyncDisposable
{
    public const string State = "SELECT count(*) || ' sold, ' || (SELECT count(*) FROM pg_prepared_xacts) FROM sales";

    private readonly CommitTrap _trap = new(commits);

    /// <summary>The program is to be killed after so many of the two commits of its sale.</summary>
    public static async Task<ShopRun> StartAsync(ReadmeShop shop, int commits)
    {
        PostgreSqlCluster orders = await PostgreSqlCluster.StartNewAsync();
        PostgreSqlCluster stock = await PostgreSqlCluster.StartNewAsync();
        ShopRun run = new(shop, orders, stock, commits);
        await run.AskBothAsync("CREATE ROLE shop LOGIN SUPERUSER; CREATE TABLE sales (id uuid)");
        run._trap.Relay(shop.OrdersPort, orders.Port);
        run._trap.Relay(shop.StockPort, stock.Port);
        return run;
    }

    /// <summary>The two answers, sorted.</summary>
    public async Task<string[]> AskBothAsync(string sql) =>
        [.. (await Task.WhenAll(orders.ScalarAsync(sql), stock.ScalarAsync(sql))).Order(StringComparer.Ordinal)];

    /// <summary>Kills the program with a branch in doubt. Its next start must leave both rows or none.</summary>
    public async Task KillAndRecoverAsync(string program)
    {
        Shell terminal = shop.User.In("shop", Newcomer.InContainer);
        await _trap.KillAsync(terminal, $"{shop.Exports}\nexec {program}");
        string[] halfDone = [.. new[] { $"{commits} sold, 0", "0 sold, 1" }.Order(StringComparer.Ordinal)];
        string[] seen = [];
        await Until.TrueAsync(
            async () => (seen = await AskBothAsync(State)).SequenceEqual(halfDone),
            () => $"a branch is in doubt; the servers have {string.Join(" and ", seen)}", TimeSpan.FromSeconds(30));

        _trap.Open();
        await terminal.RunAsync($"{shop.Exports}\n{program} 0");
        Assert.Equal([$"{commits} sold, 0", $"{commits} sold, 0"], await AskBothAsync(State));
    }

    public async ValueTask DisposeAsync()
    {
        _trap.Dispose();
        await stock.DisposeAsync();
        await orders.DisposeAsync();
    }
}
