using System.Globalization;
using Ccr.LibraryWorker.Brokers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Brokers.Tests.Support;

/// <summary>A shop with an inbox, whose handlers sell the IDs of their messages.</summary>
public abstract class SalesShop : Shop
{
    protected const int Waits = 1610, Parked = 1613, Copied = 1614, Hung = 1616, Dropped = 1617;

    public static string[] WorkerCommand =>
        ["dotnet", Path.Combine(AppContext.BaseDirectory, "Ccr.LibraryWorker.dll")];

    protected static string[] Ids(int count) => [.. Enumerable.Range(1, count).Select(id => $"{id}")];

    protected override void Configure(IHostApplicationBuilder builder) =>
        builder.Services.AddCcr(ccr => ccr.AddInbox("orders"));

    protected Task SellAsync(string id) => SellAsync("stock", int.Parse(id, CultureInfo.InvariantCulture));

    /// <summary>The sold IDs, in the order of their rows.</summary>
    protected async Task<string> SoldAsync() =>
        await Server.ScalarAsync("SELECT coalesce(string_agg(id::text, ' ' ORDER BY ctid), '') FROM sales", "stock");

    protected Task UntilSoldAsync(int count) =>
        UntilAsync(async () => await Server.ScalarAsync("SELECT count(*) FROM sales", "stock") == $"{count}");

    protected Task UntilLoggedAsync(int id, int count = 1) =>
        UntilAsync(() => Task.FromResult(Seen.Values(id, "Queue").Length >= count));

    /// <summary>Stops consumers as they subscribe, and as they work.</summary>
    protected async Task AssertStopsLoseNothingAsync(TestQueue queue, int concurrency)
    {
        await queue.PublishAsync(Ids(200));
        for (int start = 0; start <= 12; start++)
        {
            string before = await SoldAsync();
            await using TestConsumer consumer =
                queue.CreateConsumer(Ccr, new() { Concurrency = concurrency }, (message, _) => SellAsync(message.Id));
            await consumer.StartAsync();
            await (start switch
            {
                12 => UntilSoldAsync(200),
                _ when start % 3 == 0 =>
                    UntilAsync(async () => await SoldAsync() != before || before.Split(' ').Length == 200),
                _ => consumer.HealthAsync(),
            });
        }

        Assert.Empty(Seen.Values(Copied, "MessageId"));
        Assert.True(concurrency > 1 || await SoldAsync() == string.Join(' ', Ids(200)));
    }

    /// <summary>Restarts a worker for as long as the first of six messages ends its process.</summary>
    protected async Task AssertPoisonIsParkedAloneAsync(TestQueue queue)
    {
        await queue.PublishAsync(["poison", .. Ids(5)]);
        string log = Path.Combine(Folder, "worker");
        TestCommand worker = new([.. WorkerCommand, "crashing", $"{queue.Broker}", queue.Destination, Orders, log]);

        int crashes = 0;
        while (crashes <= 5 && (await worker.RunAsync(null)).ExitCode != 0)
        {
            crashes++;
        }

        Assert.Equal(5, crashes);
        Assert.Equal("poison", Assert.Single(await queue.ParkedAsync()).Body);
        Assert.Equal("5", await Server.ScalarAsync("SELECT count(*) FROM ccr.inbox", "orders")); // no note is left
    }
}
