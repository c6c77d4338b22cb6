using System.Diagnostics;
using System.Globalization;
using Ccr.Artemis;
using Ccr.Bench.Replicas;
using Ccr.Demo;

namespace Ccr.Bench.Artemis;

/// <summary>
/// A small Python service behind a door, with a backup and a witness. This build and the last release without direct
/// commits take turns, both on the .NET runtime. All nodes share this machine's processors and its disk.
/// </summary>
internal sealed class DoorBenchmark : IBenchmark
{
    internal const string Release = "53056bd";
    private const int Pairs = 5, Many = 64, TurnSeconds = 2, WarmUpSeconds = 8;

    public string Name => "artemis-door";

    public string Group => "artemis";

    public string Summary => $"Response time and throughput at a door with a backup, against {Release}";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: building {Release}, once");
        string released = await ReleaseBenchmark.BuildReleaseAsync(Release, cancellation);
        using Scratch scratch = Scratch.Create("/a" + Cluster.LongestName);
        scratch.Keep = false;
        using Cluster now = await StartAsync(null, Path.Combine(scratch.Folder, "a"), cancellation);
        using Cluster before = await StartAsync(released, Path.Combine(scratch.Folder, "b"), cancellation);
        PairedFigure median = new("median response time, one client", "µs", Release);
        PairedFigure tail = new("99th percentile, one client", "µs", Release);
        PairedFigure floor = new("median response time, one client", "µs", "pause + round trip + flush");
        PairedFigure rate = new($"responses, {Many} clients", "1/s", Release);
        List<double[]> steps = [];
        for (int pair = 0; pair < Pairs; pair++)
        {
            report.Progress($"{Name}: one client, pair {pair + 1} of {Pairs}");
            Load old = await CallAsync(before, 1, TurnSeconds, cancellation);
            Load load = await CallAsync(now, 1, TurnSeconds, cancellation);
            steps.Add(await StepsAsync(now.Primary));
            median.Add(load.MedianUs, old.MedianUs);
            tail.Add(load.TailUs, old.TailUs);
            floor.Add(load.MedianUs, steps[^1].Sum());
        }

        for (int pair = 0; pair < Pairs; pair++)
        {
            report.Progress($"{Name}: {Many} clients, pair {pair + 1} of {Pairs}");
            await rate.AddAsync(
                async () => (await CallAsync(now, Many, TurnSeconds, cancellation)).Rate,
                async () => (await CallAsync(before, Many, TurnSeconds, cancellation)).Rate);
        }

        report.Add(median.AtMost(0.35));
        report.Add(tail.AtMost(1));
        report.Add(floor.AtMost(1.5)
            .RatioInRow("Median response time of the service, against one pause, one round trip and one flush"));
        report.Add(rate.AtLeast(1.5));
        string[] names = ["pause", "round trip with one checkpoint, under TLS", "write and flush of one checkpoint"];
        foreach ((int step, string name) in names.Index())
        {
            double us = Math.Round(Samples.Middle(steps.Select(one => one[step])));
            report.Add(new Figure(name, us, "µs", null, null, null, true));
        }
    }

    private static async Task<double[]> StepsAsync(WorldMachine primary)
    {
        CheckpointFigures[] taken = [.. GroupReport.Read(primary.Group).Checkpoints.Select(one => one.Figures)];
        int bytes = (int)Samples.Middle(taken.Select(one => (double)one.StoredOctets));
        return
        [
            Samples.Middle(taken.Select(one => one.PauseNs / 1e3)), await CommitSteps.RoundTripUsAsync(bytes),
            CommitSteps.FlushUs(primary.Disk, bytes),
        ];
    }

    private static async Task<Cluster> StartAsync(string? programs, string directory, CancellationToken cancellation)
    {
        Directory.CreateDirectory(directory);
        using NativeCode chosen = new(programs);
        Cluster cluster = await Cluster.MakeAsync(directory, TimeSpan.FromSeconds(10));
        try
        {
            await cluster.StartAsync("--", "/usr/bin/python3", Customers.InShop("app.py"), "8080");
            using (Customers customers = new(cluster.World.Entry, cluster.Address, Cluster.Port, 1))
            {
                await cluster.UntilAsync(() => customers.Answered > 0, "the shop responds").WaitAsync(cancellation);
                await cluster.PairedAsync().WaitAsync(cancellation);
            }

            await CallAsync(cluster, 1, WarmUpSeconds, cancellation);
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    internal static async Task<Load> CallAsync(
        Cluster cluster, int clients, int seconds, CancellationToken cancellation)
    {
        using Process callers = JacketedProgram.Plain(
        [
            .. cluster.World.Entry, "/usr/bin/python3", JacketedProgram.SourceOf("callers.py"), cluster.Address,
            $"{Cluster.Port}", $"{clients}", $"{seconds}",
        ]);
        string[] words = (await callers.StandardOutput.ReadToEndAsync(cancellation)).Split(' ');
        return words.Length == 3 && Cluster.RoleOf(cluster.Primary) == PairingRole.Primary
            ? new Load(Number(0), Number(1), Number(2))
            : throw new InvalidOperationException($"The service has failed, or has lost its backup. {cluster.Said}");

        double Number(int index) => double.Parse(words[index], CultureInfo.InvariantCulture);
    }

    internal sealed record Load(double MedianUs, double TailUs, double Rate);
}
