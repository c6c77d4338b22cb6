using System.Diagnostics;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Load;

/// <summary>What deadlock detection costs while nothing waits, and how long a deadlock lasts.</summary>
internal sealed class DeadlockBenchmark : IBenchmark
{
    public string Name => "load-deadlock";

    public string Group => "load";

    public string Summary => "The statements of deadlock detection, and a deadlock between two replicas";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using PostgreSqlCluster orders = await LoadBenchmark.StartServerAsync();
        await using PostgreSqlCluster stock = await LoadBenchmark.StartServerAsync();
        await stock.ExecuteAsync("ALTER DATABASE postgres SET log_statement = 'all'");
        await using LoadApplication one = await LoadBenchmark.StartAsync(orders.Port, stock.Port, usesCcr: true);
        await using LoadApplication other = await LoadBenchmark.StartAsync(orders.Port, stock.Port, usesCcr: true);

        await Wrk.RunAsync(new Uri(one.Address, "/transfer/run"), 8, 5, cancellation);
        await one.GetAsync("/transfer/run");
        int idle = Queries();

        Task<string[]> both = Task.WhenAll(one.GetAsync("/lock/orders/stock"), other.GetAsync("/lock/stock/orders"));
        await Task.WhenAll(one.GetAsync("/locked"), other.GetAsync("/locked"));
        long began = Stopwatch.GetTimestamp();
        await Task.WhenAll(one.GetAsync("/continue"), other.GetAsync("/continue"));
        int victims = (await both).Count(error => error != "");
        double seconds = Math.Round(Stopwatch.GetElapsedTime(began).TotalSeconds, 1);

        report.Add(new Figure(
            "detection while nothing waits", idle, "queries", $"in the deadlock: {Queries() - idle}", null, "none",
            idle == 0 && Queries() > 0));
        report.Add(new Figure(
            "a deadlock between replicas", seconds, "s", $"victims: {victims}", null, "3 or less, one victim",
            seconds <= 3 && victims == 1));

        int Queries() => File.ReadLines(stock.LogFile).Count(l => l.Contains("WITH locks", StringComparison.Ordinal));
    }
}
