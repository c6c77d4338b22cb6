using System.Globalization;
using Ccr.Bench.Log;
using Ccr.Bench.Replicas;
using Ccr.Client;

namespace Ccr.Bench.Artemis;

/// <summary>Whether programs without a door have become slower. This build and a release take turns.</summary>
internal sealed class NoDoorBenchmark : IBenchmark
{
    private const string Release = "84610335";
    private const int Pauses = 200, Runs = 5;
    private const double Target = 1.05;

    /// <summary>A new checkpoint server compiles its code on the processor beside the program's.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(2);

    public string Name => "artemis-no-door";

    public string Group => "artemis";

    public string Summary => $"Pause and run time of programs without a door, against {Release}";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: building {Release}, once");
        string released = await ReleaseBenchmark.BuildReleaseAsync(Release, cancellation);
        using LogScratch scratch = new();
        string resident = await JacketedProgram.CompileAsync("resident", scratch.Root);
        int groups = 0;
        foreach (int processes in (int[])[1, 4])
        {
            string[] words = [resident, "serve", $"{128 / processes}", "1", $"{processes}"];
            using JacketedProgram now = Start(null, 0, words), before = Start(released, 0, words);
            await Task.WhenAll(now.LineAsync(cancellation), before.LineAsync(cancellation));
            PairedFigure pause = new($"pause, 128 MiB, 1 % rewritten, processes: {processes}", "µs", Release);
            for (int pair = 0; pair < Pauses; pair++)
            {
                await pause.AddAsync(() => PauseUsAsync(now, cancellation), () => PauseUsAsync(before, cancellation));
            }

            report.Add(pause.AtMost(Target));
            await Task.WhenAll(now.KillAsync(cancellation), before.KillAsync(cancellation));
        }

        PairedFigure runTime = new("run time of a Python program, a checkpoint every 100 ms", "ms", Release);
        for (int pair = 0; pair < Runs; pair++)
        {
            report.Progress($"{Name}: run time, pair {pair + 1} of {Runs}");
            await runTime.AddAsync(() => RunMsAsync(null), () => RunMsAsync(released));
        }

        report.Add(runTime.AtMost(Target));

        JacketedProgram Start(string? programs, int everyMs, params string[] words)
        {
            using NativeCode chosen = new(programs);
            return everyMs == 0
                ? JacketedProgram.Run(scratch.Root, $"g{++groups}", words)
                : JacketedProgram.RunEvery(scratch.Root, $"g{++groups}", everyMs, words);
        }

        async Task<double> RunMsAsync(string? programs)
        {
            using JacketedProgram mix = Start(programs, 100, "/usr/bin/python3", JacketedProgram.SourceOf("mix.py"));
            await Task.Delay(Settled, cancellation);
            await mix.SayAsync("");
            return 1e3 * double.Parse((await mix.ToEndAsync(cancellation)).Split(' ')[0], CultureInfo.InvariantCulture);
        }
    }

    private static async Task<double> PauseUsAsync(JacketedProgram program, CancellationToken cancellation)
    {
        await using CcrClient client =
            await CcrClient.ConnectAsync(program.Folder.LastManagerSocket!, null, cancellation);
        await program.SayAsync("again");
        await program.LineAsync(cancellation);
        return (await program.CheckpointAsync(client, cancellation)).Figures.PauseNs / 1e3;
    }
}
