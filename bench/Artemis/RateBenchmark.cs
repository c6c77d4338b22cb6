using System.Diagnostics;
using System.Globalization;
using Ccr.Artemis;
using Ccr.Bench.Log;
using Ccr.Bench.TwoNode;
using Ccr.Client;
using static Ccr.Bench.Artemis.Samples;

namespace Ccr.Bench.Artemis;

/// <summary>
/// A program that computes all the time, and rewrites 1 MiB between any two checkpoints, which another node keeps too:
/// how many are committed in a second, and how much longer its work takes, in turns with the same program alone. Both
/// nodes are on this machine, under TLS; ccrctl is native code.
/// </summary>
internal sealed class RateBenchmark : IBenchmark
{
    private const int Turns = 11;
    private const int Warming = 1_500; // checkpoints, until the managers' runtime compiles no more
    private const int Least = 20;
    private const double Aim = 1.05;
    private static readonly TimeSpan Every = TimeSpan.FromMilliseconds(48);

    public string Name => "artemis-rate";

    public string Group => "artemis";

    public string Summary => "Checkpoints a second that another node keeps too, and what they cost in run time";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using NativeCode code = new(await JacketedProgram.NativeAsync(report, cancellation));
        using LogScratch scratch = new();
        using NodePair nodes = await NodePair.StartAsync(scratch.Root, withTls: true);
        string[] words = [await JacketedProgram.CompileAsync("resident", scratch.Root), "turns", "600", "1024"];
        using JacketedProgram backup = JacketedProgram.KeepBackup(
            Path.Combine(scratch.Root, "b"), "rate", nodes.Osaka, new GroupSettings().Keep);
        await backup.LineAsync(cancellation);
        using JacketedProgram kept = JacketedProgram.Serve(
            Path.Combine(scratch.Root, "a"), "rate", nodes.Tokyo, ["--backup", "osaka"], words);
        using Process plain = JacketedProgram.Plain(words);
        await kept.LineAsync(cancellation);
        await plain.StandardOutput.ReadLineAsync(cancellation);
        await using CcrClient client = await CcrClient.ConnectAsync(
            new NodeLayout(nodes.Tokyo).ManagerSocket, null, cancellation);
        for (int taken = 0; taken < Warming;)
        {
            taken += (await TurnAsync(kept, client, TimeSpan.FromMilliseconds(1), cancellation)).Committed;
        }

        List<double> keptS = [], aloneS = [], rates = [];
        for (int turn = 1; turn <= Turns; turn++)
        {
            report.Progress($"artemis-rate: turn {turn} of {Turns}");
            await plain.StandardInput.WriteLineAsync();
            aloneS.Add(SecondsOf((await plain.StandardOutput.ReadLineAsync(cancellation))!));
            (double seconds, int committed) = await TurnAsync(kept, client, Every, cancellation);
            keptS.Add(seconds);
            rates.Add(committed / seconds);
        }

        report.Add(new Figure(
            $"checkpoints committed on two nodes, 1 MiB rewritten each, median of {Turns} turns",
            Math.Round(Middle(rates), 1), "a second", null, null, $"{Least} or more", Middle(rates) >= Least));
        report.Add(Against("run time meanwhile", Middle(keptS) * 1e3, "ms", "without the jacket",
            Middle(aloneS) * 1e3, Aim));
        plain.StandardInput.Close();
        await kept.KillAsync(cancellation);
    }

    /// <summary>One piece of work; counts the checkpoints that were asked for while it lasted.</summary>
    private static async Task<(double Seconds, int Committed)> TurnAsync(
        JacketedProgram program, CcrClient client, TimeSpan every, CancellationToken cancellation)
    {
        using PeriodicTimer timer = new(every);
        await program.SayAsync("");
        Task<string> done = program.LineAsync(cancellation);
        int committed = 0;
        for (; !done.IsCompleted; committed++)
        {
            await program.CommitAsync(client, cancellation);
            await timer.WaitForNextTickAsync(cancellation);
        }

        return (SecondsOf(await done), committed);
    }

    private static double SecondsOf(string line) =>
        double.Parse(line.Split(' ')[0], CultureInfo.InvariantCulture) / 1e9;
}
