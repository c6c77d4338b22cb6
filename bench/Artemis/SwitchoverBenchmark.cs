using System.Diagnostics;
using System.Globalization;
using Ccr.Demo;

namespace Ccr.Bench.Artemis;

/// <summary>
/// The longest time without a response during a switchover, in the setup of <see cref="TakeOverBenchmark"/>. It runs on
/// the .NET runtime, which is the slower case, unless CCR_NATIVE is set.
/// </summary>
internal sealed class SwitchoverBenchmark : IBenchmark
{
    private const int Switchovers = 5;
    private const int Orders = 100; // before each one
    private const double TargetMs = 1_000;

    public string Name => "artemis-switchover";

    public string Group => "artemis";

    public string Summary => "The longest wait of a client while a small service is moved to its backup";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using Scratch scratch = Scratch.Create(Cluster.LongestName);
        scratch.Keep = false;
        using Cluster cluster = await Cluster.MakeAsync(scratch.Folder, TimeSpan.FromSeconds(5));
        await cluster.StartAsync("--", "/usr/bin/python3", Customers.InShop("app.py"), "8080");
        using Customers customers = new(cluster.World.Entry, cluster.Address, Cluster.Port, 1);
        List<double> waits = [];
        while (waits.Count < Switchovers)
        {
            report.Progress($"{Name}: {waits.Count + 1} of {Switchovers}");
            await (waits.Count == 0 ? Task.CompletedTask : cluster.KeepBackupAsync());
            await cluster.PairedAsync().WaitAsync(cancellation);
            await OrderAsync(Orders);
            long began = Stopwatch.GetTimestamp();
            if (await cluster.Primary.ArtemisAsync("switchover") != 0 || await cluster.ServingOf(cluster.Primary) != 0)
            {
                throw new InvalidOperationException($"The switchover failed.\n{cluster.Said}");
            }

            cluster.ChangePlaces();
            await OrderAsync(2);
            waits.Add(Math.Round(customers.PauseSince(began).Length.TotalMilliseconds));
        }

        if (await customers.SettleAsync(cancellation) is [var wrong, ..])
        {
            throw new InvalidOperationException($"The ledger does not hold: {wrong}.");
        }

        report.Add(new Figure(
            "longest wait of a client in a switchover", waits.Max(), "ms",
            string.Create(CultureInfo.InvariantCulture, $"{Switchovers} switchovers: {waits.Min()} to {waits.Max()}"),
            null, $"{TargetMs} ms or less", waits.Max() <= TargetMs)
            .ValueInRow("Longest wait of the client in five switchovers"));

        Task OrderAsync(int count)
        {
            int goal = customers.Answered + count;
            return cluster.UntilAsync(() => customers.Answered >= goal, "more is ordered").WaitAsync(cancellation);
        }
    }
}
