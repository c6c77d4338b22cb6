using System.Data.Common;
using System.Transactions;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.TestApp.Hosting;

/// <summary>
/// The worker as a hosted application under load. It reports each transaction as "ROW committed", "ROW in doubt" or
/// "ROW failed". It answers the commands "health" and "load DATABASE..." with a line that begins with "reply". A load
/// without databases is a pause. Any other command stops it cleanly. Its log goes to standard error.
/// </summary>
internal sealed class Shop(CcrRuntime ccr, int firstRow)
{
    private const int Clients = 2;

    private int _count;
    private volatile bool _isLoaded;

    public static async Task RunAsync(string[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = settings });
        builder.Logging.AddFilter("Microsoft", LogLevel.Critical)
            .AddSimpleConsole(options => (options.SingleLine, options.TimestampFormat) = (true, "HH:mm:ss.f "))
            .AddConsole(options => options.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddCcr(_ => { });
        using IHost host = builder.Build();
        await host.StartAsync();
        int firstRow = builder.Configuration.GetValue<int>("FirstRow");
        Shop shop = new(host.Services.GetRequiredService<CcrRuntime>(), firstRow);
        Console.WriteLine("started");
        await shop.ServeAsync(host.Services.GetRequiredService<HealthCheckService>());
        await host.StopAsync();
    }

    private async Task ServeAsync(HealthCheckService health)
    {
        Task load = Task.CompletedTask;
        while (true)
        {
            // A read of the console blocks, and must not take a thread of the pool.
            string? line = await Task.Factory.StartNew(
                Console.ReadLine, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            if (line == "health")
            {
                HealthReport report = await health.CheckHealthAsync();
                Console.WriteLine($"reply {report.Status} {report.Entries["ccr"].Description}".ReplaceLineEndings(" "));
                continue;
            }

            _isLoaded = false;
            await load;
            if (line?.Split(' ', StringSplitOptions.RemoveEmptyEntries) is not ["load", .. string[] databases])
            {
                return;
            }

            _isLoaded = databases.Length > 0;
            load = Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => Task.Run(() => SellAsync(databases))));
            Console.WriteLine("reply done");
        }
    }

    /// <summary>Exactly the rows for three databases are odd. The databases take turns in coming first.</summary>
    private async Task SellAsync(string[] databases)
    {
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(25));
        while (await pace.WaitForNextTickAsync() && _isLoaded)
        {
            int count = Interlocked.Increment(ref _count), first = count % databases.Length;
            int row = firstRow + (2 * count) + (databases.Length == 3 ? 1 : 0);
            try
            {
                await WriteAsync(row, [.. databases[first..], .. databases[..first]]);
                Console.WriteLine($"{row} committed");
            }
            catch (Exception e)
            {
                Console.WriteLine($"{row} {(e is TransactionInDoubtException ? "in doubt" : "failed")}");
            }
        }
    }

    private async Task WriteAsync(int row, string[] databases)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        foreach (string database in databases)
        {
            await using DbCommand insert = (await ccr.OpenAsync(database)).CreateCommand();
            insert.CommandText = $"INSERT INTO t VALUES ({row})";
            await insert.ExecuteNonQueryAsync();
        }

        scope.Complete();
    }
}
