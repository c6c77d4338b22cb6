using Ccr.Bench.Log;
using Ccr.Client;
using static Ccr.Bench.Artemis.Samples;

namespace Ccr.Bench.Artemis;

/// <summary>
/// How long eight equal processes stand for one checkpoint, from the first signal until all may go on. Against what
/// they would if they only shared the processors: one of them alone, in turns with the group. ccrctl is native code.
/// </summary>
internal sealed class GroupBenchmark : IBenchmark
{
    private const int Processes = 8;
    private const int Warming = 20;
    private const int Rounds = 31;
    private const double Aim = 1.2;

    public string Name => "artemis-group";

    public string Group => "artemis";

    public string Summary => "Pause of 8 equal processes, against the sum of their single pauses for each processor";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using NativeCode code = new(await JacketedProgram.NativeAsync(report, cancellation));
        foreach ((int mib, int percent) in new[] { (128, 1), (32, 25) })
        {
            using LogScratch scratch = new();
            string[] words = [await JacketedProgram.CompileAsync("resident", scratch.Root), "serve", $"{mib}",
                $"{percent}"];
            using JacketedProgram all = JacketedProgram.Run(scratch.Root, "all", [.. words, $"{Processes}"]);
            using JacketedProgram one = JacketedProgram.Run(scratch.Root, "one", words);
            await using CcrClient ofAll = await ConnectAsync(all, cancellation);
            await using CcrClient ofOne = await ConnectAsync(one, cancellation);
            List<double> allMs = [], oneMs = [];
            for (int round = 1; round <= Warming + Rounds; round++)
            {
                report.Progress($"artemis-group: {mib} MiB, checkpoint {round} of {Warming + Rounds}");
                allMs.Add(await PauseMsAsync(all, ofAll, cancellation));
                oneMs.Add(await PauseMsAsync(one, ofOne, cancellation));
            }

            int processors = Math.Min(Processes, Environment.ProcessorCount);
            report.Add(Against(
                $"pause of {Processes} processes of {mib} MiB, {percent} % rewritten, median of {Rounds}",
                Middle(allMs[Warming..]), "ms", $"{Processes} single pauses over {processors} processors",
                Middle(oneMs[Warming..]) * Processes / processors, Aim));
            await all.KillAsync(cancellation);
            await one.KillAsync(cancellation);
        }
    }

    private static async Task<CcrClient> ConnectAsync(JacketedProgram program, CancellationToken cancellation)
    {
        await program.LineAsync(cancellation);
        return await CcrClient.ConnectAsync(program.Folder.LastManagerSocket!, null, cancellation);
    }

    private static async Task<double> PauseMsAsync(
        JacketedProgram program, CcrClient client, CancellationToken cancellation)
    {
        await program.SayAsync("again");
        await program.LineAsync(cancellation);
        return (await program.CheckpointAsync(client, cancellation)).Figures.PauseNs / 1e6;
    }
}
