using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;

namespace Ccr.Bench.Load;

/// <summary>The memory of an application whose transactions all fail. Health and the console record each one.</summary>
internal sealed class FailuresBenchmark : IBenchmark
{
    private const int Step = 20_000, Few = 100_000, Many = 1_000_000;

    public string Name => "load-failures";

    public string Group => "load";

    public string Summary => "Memory after 1,000,000 failed transactions, against that after 100,000";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using PostgreSqlCluster orders = await LoadBenchmark.StartServerAsync();
        await using PostgreSqlCluster stock = await LoadBenchmark.StartServerAsync();
        await orders.ExecuteAsync("ALTER DATABASE postgres SET log_min_messages = fatal");
        await using LoadApplication app = await LoadBenchmark.StartAsync(orders.Port, stock.Port, usesCcr: true);
        double early = 0;
        for (int done = Step; done <= Many; done += Step)
        {
            report.Progress($"{Name}: {done}");
            if (await app.GetAsync($"/fail?count={Step}") != $"{Step}")
            {
                throw new InvalidOperationException("Not every transaction has failed as planned.");
            }

            early = done == Few ? app.PeakMiB : early;
        }

        PairedFigure memory = new("peak memory", "MiB", "after 100,000");
        memory.Add(app.PeakMiB, early);
        report.Add(memory.AtMost(1.1));
    }
}
