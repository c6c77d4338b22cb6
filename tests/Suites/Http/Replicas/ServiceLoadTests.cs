using System.Collections.Concurrent;
using Ccr.Demo;

namespace Ccr.Http.Tests;

/// <summary>Bursts, a rolling restart and an overload, with two replicas of each application behind HAProxy.</summary>
[Trait("Category", "Long")]
[Needs("haproxy")]
public sealed class ServiceLoadTests(ITestOutputHelper output)
{
    [Fact]
    public Task Over_HTTP() => RunAsync(isGrpc: false, isMariaDb: false);

    [Fact]
    public Task Over_gRPC_with_TLS() => RunAsync(isGrpc: true, isMariaDb: false);

    [Fact]
    [Needs("mariadbd")]
    public Task With_MariaDB() => RunAsync(isGrpc: false, isMariaDb: true);

    private async Task RunAsync(bool isGrpc, bool isMariaDb)
    {
        await using BalancedShop shop = new(isGrpc, isMariaDb);
        await shop.StartAsync();
        try
        {
            Assert.Null(await shop.OrderAsync());
            await NoOrderOfABurstFailsAsync(shop);
            await NoOrderFailsInARollingRestartAsync(shop);
            await RetriesDoNotMultiplyAnOverloadAsync(shop);
            Assert.Null(await shop.OrderAsync());
            await shop.AssertWholeAsync();
        }
        finally
        {
            shop.Log.Messages.Take(30).ToList().ForEach(output.WriteLine);
        }
    }

    private async Task NoOrderOfABurstFailsAsync(BalancedShop shop)
    {
        string?[] errors = await Task.WhenAll(Enumerable.Range(0, 500).Select(_ => shop.OrderAsync()));

        output.WriteLine($"after the burst: {shop.Orders} orders, {shop.Attempts} attempts");
        Assert.Empty(errors.OfType<string>());
    }

    private async Task NoOrderFailsInARollingRestartAsync(BalancedShop shop)
    {
        ConcurrentQueue<string?> errors = [];
        Task restart = Task.Run(shop.RestartAsync);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(async _ =>
        {
            while (!restart.IsCompleted)
            {
                errors.Enqueue(await shop.OrderAsync());
            }
        }));
        await restart;

        output.WriteLine($"after the restart: {shop.Orders} orders, {shop.Attempts} attempts");
        Assert.Empty(errors.OfType<string>());
    }

    private async Task RetriesDoNotMultiplyAnOverloadAsync(BalancedShop shop)
    {
        const int count = 100;
        (int before, shop.IsSlow) = (shop.Attempts, true);
        string?[] errors = await Task.WhenAll(Enumerable.Range(0, count).Select(async order =>
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20 * order));
            return await shop.OrderAsync();
        }));
        shop.IsSlow = false;

        output.WriteLine($"in the overload: {count} orders, {shop.Attempts - before} attempts");
        Assert.All(errors, Assert.NotNull);
        Assert.InRange(shop.Attempts - before, count, count * 12 / 10);
    }
}
