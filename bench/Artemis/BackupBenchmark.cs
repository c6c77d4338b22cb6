using System.Diagnostics;
using System.Globalization;
using Ccr.Artemis;
using Ccr.Bench.Log;
using Ccr.Bench.TwoNode;
using Ccr.Client;

namespace Ccr.Bench.Artemis;

/// <summary>
/// What it costs that another node keeps each checkpoint too, and how soon the program goes on there: two nodes under
/// TLS on this machine and its one disk, and the same program without a backup, taking turns.
/// </summary>
internal sealed class BackupBenchmark : IBenchmark
{
    private const int MiB = 256;
    private const int Percent = 1;
    private const int Rounds = 30;
    private const int Restarts = 5;
    private const string Kept = "kept";

    public string Name => "artemis-backup";

    public string Group => "artemis";

    public string Summary => "A checkpoint that another node keeps too, and how soon the program goes on there";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using LogScratch scratch = new();
        string here = Path.Combine(scratch.Root, "a"), there = Path.Combine(scratch.Root, "b");
        using NodePair nodes = await NodePair.StartAsync(scratch.Root, withTls: true);
        await CheckpointsAsync(report, scratch.Root, here, there, nodes, cancellation);
        await RestartsAsync(report, here, there, cancellation);
    }

    private static async Task CheckpointsAsync(
        IReport report, string scratch, string here, string there, NodePair nodes, CancellationToken cancellation)
    {
        report.Progress("artemis-backup: a program with a backup, and one without");
        string resident = await JacketedProgram.CompileAsync("resident", scratch);
        using JacketedProgram backup = JacketedProgram.KeepBackup(there, Kept, nodes.Osaka);
        await backup.LineAsync(cancellation);
        string[] program = [resident, "serve", Text(MiB), Text(Percent)];
        using JacketedProgram kept = JacketedProgram.RunAt(
            here, Kept, nodes.Tokyo, ["--backup", "osaka"], program);
        using JacketedProgram alone = JacketedProgram.RunAt(here, "alone", nodes.Tokyo, [], program);
        await kept.LineAsync(cancellation);
        await alone.LineAsync(cancellation);
        await using CcrClient client = await CcrClient.ConnectAsync(
            new NodeLayout(nodes.Tokyo).ManagerSocket, null, cancellation);
        await kept.CheckpointAsync(client, cancellation);
        await alone.CheckpointAsync(client, cancellation);

        List<double> keptMs = [], aloneMs = [], keptPauseMs = [], alonePauseMs = [];
        for (int round = 1; round <= Rounds; round++)
        {
            report.Progress($"artemis-backup: checkpoint {round} of {Rounds}");
            await TakeAsync(kept, client, keptMs, keptPauseMs, cancellation);
            await TakeAsync(alone, client, aloneMs, alonePauseMs, cancellation);
        }

        string size = $"{MiB} MiB, {Percent} % rewritten, median of {Rounds}";
        report.Add(Compare($"checkpoint that another node keeps too, to its commit, {size}", keptMs, aloneMs));
        report.Add(Compare($"its pause, {size}", keptPauseMs, alonePauseMs));
        await kept.KillAsync(cancellation);
        await alone.KillAsync(cancellation);
    }

    private static async Task TakeAsync(
        JacketedProgram program, CcrClient client, List<double> takenMs, List<double> pauseMs,
        CancellationToken cancellation)
    {
        await program.SayAsync("again");
        await program.LineAsync(cancellation);
        Stopwatch watch = Stopwatch.StartNew();
        CheckpointReport taken = await program.CheckpointAsync(client, cancellation);
        takenMs.Add(watch.Elapsed.TotalMilliseconds);
        pauseMs.Add(taken.Figures.PauseNs / 1e6);
    }

    private static async Task RestartsAsync(
        IReport report, string here, string there, CancellationToken cancellation)
    {
        string ccrctl = Path.Combine(await JacketedProgram.NativeAsync(report, cancellation), "ccrctl");
        List<double> thereMs = [], hereMs = [];
        for (int round = 1; round <= Restarts; round++)
        {
            report.Progress($"artemis-backup: restart {round} of {Restarts}");
            thereMs.Add(await RestartAsync(there, Kept, ccrctl, cancellation));
            hereMs.Add(await RestartAsync(here, "alone", ccrctl, cancellation));
        }

        report.Add(Compare(
            $"take-over of {MiB} MiB to its first answer, median of {Restarts}", thereMs, hereMs,
            "a restart where it ran"));
    }

    private static async Task<double> RestartAsync(
        string directory, string group, string ccrctl, CancellationToken cancellation)
    {
        Stopwatch watch = Stopwatch.StartNew();
        using JacketedProgram again = JacketedProgram.Restart(directory, group, ccrctl);
        await again.SayAsync("again");
        await again.LineAsync(cancellation);
        double tookMs = watch.Elapsed.TotalMilliseconds;
        await again.KillAsync(cancellation);
        return tookMs;
    }

    private static Figure Compare(
        string name, List<double> values, List<double> others, string against = "without a backup")
    {
        double value = Middle(values), other = Middle(others);
        return new Figure(
            name, Math.Round(value, 2), "ms", $"{against}: {Text(Math.Round(other, 2))}",
            Math.Round(value / other, 2), null, true);
    }

    private static double Middle(List<double> values)
    {
        values.Sort();
        return values[values.Count / 2];
    }

    private static string Text(double value) => value.ToString(CultureInfo.InvariantCulture);
}
