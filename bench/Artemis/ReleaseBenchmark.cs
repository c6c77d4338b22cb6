using Ccr.Artemis;
using Ccr.Bench.Replicas;
using Ccr.Demo;

namespace Ccr.Bench.Artemis;

/// <summary>
/// What self-contained checkpoints and trial restores cost. This build and release 0.2.0 take turns with the service of
/// <see cref="TakeOverBenchmark"/>, both on the .NET runtime.
/// </summary>
internal sealed class ReleaseBenchmark : IBenchmark
{
    private const string Release = "2f236be", Baseline = "0.2.0";
    private const int Pairs = 5, Orders = 200, OrdersPerSample = 10;

    private static readonly (string Project, string Program)[] Programs =
    [
        ("Ccr.Ccrctl", "ccrctl"), ("Ccr.Services.Manager", "ccr-manager"), ("Ccr.Services.Location", "ccr-location"),
    ];

    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(500);

    public string Name => "artemis-release";

    public string Group => "artemis";

    public string Summary => "Pause, latency, checkpoint size and failover with trial restores, against release 0.2.0";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: building {Release}, once");
        string?[] programs = [null, await BuildReleaseAsync(Release, cancellation)];
        (PairedFigure Figure, double Target)[] rows =
        [
            (new("pause", "µs", Baseline), 1.05),
            (new("latency through a door", "µs", Baseline), 1.05),
            (new("size of the second and later checkpoints", "bytes", Baseline), 1.05),
            (new("machine lost to first response, without the detector's limit", "ms", Baseline), 1.1),
        ];
        for (int pair = 0; pair < Pairs; pair++)
        {
            report.Progress($"{Name}: pair {pair + 1} of {Pairs}");
            double[][] seen = new double[2][];
            foreach (int which in (int[])[pair % 2, 1 - (pair % 2)])
            {
                seen[which] = await MeasureAsync(programs[which], cancellation);
            }

            for (int row = 0; row < rows.Length; row++)
            {
                rows[row].Figure.Add(seen[0][row], seen[1][row]);
            }
        }

        Array.ForEach(rows, row => report.Add(row.Figure.AtMost(row.Target)));
    }

    /// <summary>The directory with the programs of a released commit.</summary>
    internal static async Task<string> BuildReleaseAsync(string commit, CancellationToken cancellation)
    {
        string outputs = await ReleaseBuild.ProgramsOfAsync(commit).WaitAsync(cancellation);
        foreach ((string project, string program) in Programs)
        {
            string link = Path.Combine(outputs, program);
            File.Delete(link);
            File.CreateSymbolicLink(link, Path.Combine(outputs, project, "release", program));
        }

        return outputs;
    }

    private static async Task<double[]> MeasureAsync(string? programs, CancellationToken cancellation)
    {
        using NativeCode chosen = new(programs);
        using Scratch scratch = Scratch.Create(Cluster.LongestName);
        scratch.Keep = false;
        using Cluster cluster = await Cluster.MakeAsync(scratch.Folder, Silence);
        cluster.Backup.TakesPrimary = programs is null;
        await cluster.StartAsync("--", "/usr/bin/python3", Customers.InShop("app.py"), "8080");
        using Customers customers = new(cluster.World.Entry, cluster.Address, Cluster.Port, 1);
        await cluster.PairedAsync().WaitAsync(cancellation);

        List<CheckpointReport> taken = [];
        for (int sample = 0; sample < Orders / OrdersPerSample; sample++)
        {
            int enough = customers.Answered + OrdersPerSample;
            await cluster.UntilAsync(() => customers.Answered >= enough, "more is ordered").WaitAsync(cancellation);
            taken.AddRange(GroupReport.Read(cluster.Primary.Group).Checkpoints.Where(one => one.Number > 1));
        }

        if (programs is null && !File.Exists(Path.Combine(cluster.Backup.Group.Root, "trial.lock")))
        {
            throw new InvalidOperationException("The backup has run no trial restore.");
        }

        double latencyMs = customers.MedianMs;
        await cluster.PairedAsync().WaitAsync(cancellation);
        MachineLoss loss = await MachineLoss.OfPrimaryAsync(cluster, customers);
        if (await customers.SettleAsync(cancellation) is [var wrong, ..])
        {
            throw new InvalidOperationException($"The ledger does not hold: {wrong}.");
        }

        CheckpointFigures[] figures = [.. taken.DistinctBy(one => one.Number).Select(one => one.Figures)];
        return
        [
            Samples.Middle(figures.Select(one => one.PauseNs / 1e3)), latencyMs * 1e3,
            Samples.Middle(figures.Select(one => (double)one.StoredOctets)), loss.TakeOver.TotalMilliseconds,
        ];
    }
}
