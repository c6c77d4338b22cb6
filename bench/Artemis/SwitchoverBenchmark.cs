using System.Diagnostics;
using System.Globalization;
using Ccr.Bench.Replicas;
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

    public string Summary => "The longest wait of a client in a switchover, against 0.7.0, and with 1 GiB of files";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: building {ReleaseBuild.Last}, once");
        string release = await ReleaseBenchmark.BuildReleaseAsync(ReleaseBuild.Last, cancellation);
        double[] before;
        using (new NativeCode(release))
        {
            report.Progress($"{Name}: 0.7.0");
            before = await MeasureAsync(Switchovers, fileMib: 0, isOld: true, cancellation);
        }

        report.Progress($"{Name}: this build");
        double[] waits = await MeasureAsync(Switchovers, fileMib: 0, isOld: false, cancellation);
        report.Add(new Figure(
            "longest wait of a client in a switchover", waits.Max(), "ms",
            string.Create(CultureInfo.InvariantCulture, $"{Switchovers} switchovers: {waits.Min()} to {waits.Max()}"),
            null, $"{TargetMs} ms or less", waits.Max() <= TargetMs)
            .ValueInRow("Longest wait of the client in five switchovers"));
        report.Add(Compared("the wait in each switchover", waits, "0.7.0", before).AtMost(0.5)
            .RatioInRow("Wait of the client in a switchover, against 0.7.0"));

        report.Progress($"{Name}: with 1 GiB below --files");
        double[] withFile = await MeasureAsync(count: 3, fileMib: 1024, isOld: false, cancellation);
        report.Add(Compared("the same with 1 GiB of unchanged files", withFile, "without files", waits).AtMost(1.5)
            .RatioInRow("The same with 1 GiB of unchanged files, against none"));
    }

    private static PairedFigure Compared(string name, double[] waits, string baseline, double[] others)
    {
        PairedFigure figure = new(name, "ms", baseline);
        waits.Zip(others).ToList().ForEach(pair => figure.Add(pair.First, pair.Second));
        return figure;
    }

    private static async Task<double[]> MeasureAsync(
        int count, int fileMib, bool isOld, CancellationToken cancellation)
    {
        using Scratch scratch = Scratch.Create(Cluster.LongestName);
        scratch.Keep = false;
        using Cluster cluster = await Cluster.MakeAsync(scratch.Folder, TimeSpan.FromSeconds(5));
        cluster.Primary.TakesPrimary = cluster.Backup.TakesPrimary = !isOld;
        string[] files = [];
        if (fileMib > 0)
        {
            files = ["--files", "."];
            await cluster.Primary.RunAsync(
                $"head -c {fileMib}M /dev/urandom >{Shell.Line(cluster.Primary.Mounted + "/work/archive")} && sync");
        }

        await cluster.StartAsync([.. files, "--", "/usr/bin/python3", Customers.InShop("app.py"), "8080"]);
        using Customers customers = new(cluster.World.Entry, cluster.Address, Cluster.Port, 1);
        double[] waits = new double[count];
        for (int turn = 0; turn < count; turn++)
        {
            await (turn == 0 ? Task.CompletedTask : cluster.KeepBackupAsync());
            await cluster.PairedAsync().WaitAsync(cancellation);
            await RequireAsync(cluster.Primary.ArtemisAsync("status", "--wait", "90s"));
            await OrderAsync(Orders);
            long began = Stopwatch.GetTimestamp();
            await RequireAsync(cluster.Primary.ArtemisAsync("switchover"));
            await RequireAsync(cluster.ServingOf(cluster.Primary));
            cluster.ChangePlaces();
            await OrderAsync(2);
            waits[turn] = Math.Round(customers.PauseSince(began).Length.TotalMilliseconds);
        }

        return await customers.SettleAsync(cancellation) is [var wrong, ..]
            ? throw new InvalidOperationException($"The ledger does not hold: {wrong}.")
            : waits;

        Task OrderAsync(int more)
        {
            int goal = customers.Answered + more;
            return cluster.UntilAsync(() => customers.Answered >= goal, "more is ordered").WaitAsync(cancellation);
        }

        async Task RequireAsync(Task<int> command)
        {
            if (await command != 0)
            {
                throw new InvalidOperationException($"The switchover failed.\n{cluster.Said}");
            }
        }
    }
}
