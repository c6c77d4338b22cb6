using System.Globalization;
using Ccr.Bench.TwoNode;

namespace Ccr.Bench.Db;

/// <summary>
/// Kinds of transactions that are compared, each in a process of its own. These take turns on the same databases. How
/// fast a process is differs by some hundredths from the next one of the same kind, for as long as it lives: so there
/// are several sets of them.
/// </summary>
internal sealed class LoadTurns(DbAddresses databases, IReport report)
{
    // Until the runtime has compiled what runs often; with few Clients nothing does for long.
    private static readonly TimeSpan WarmTime = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan FirstTime = TimeSpan.FromSeconds(1);
    private const int WarmRounds = 16;
    private const int WarmClients = 32;

    /// <summary>How long each turn lasts.</summary>
    internal TimeSpan Time { get; init; } = TimeSpan.FromSeconds(1.2);

    /// <summary>The bench that the process with an index is of; null: this one.</summary>
    internal Func<int, string?> ProgramOf { get; init; } = static _ => null;

    /// <summary>How often each kind is measured at each number of Clients.</summary>
    internal int Rounds { get; init; } = 5;

    /// <summary>The kinds warm up together, and share the processors.</summary>
    internal int WarmRoundsOfAKind { get; init; } = 4;

    /// <summary>
    /// True: managers are asked around each run what they have forced. The runtime then compiles the code of that
    /// question in the run that follows, which what they are compared with is spared.
    /// </summary>
    internal bool CountsForces { get; init; }

    /// <summary>What was measured, for each number of Clients.</summary>
    /// <param name="what">What progress is told of.</param>
    /// <param name="clients">How many Clients each process has, one number after the other.</param>
    /// <param name="sets">How many sets.</param>
    /// <param name="kinds">The first is what the others are compared with.</param>
    /// <param name="cancellation">Ends it early.</param>
    internal async Task<IReadOnlyList<(int Clients, LoadComparison Run)>> RunAsync(
        string what, int[] clients, int sets, LoadKind[] kinds, CancellationToken cancellation)
    {
        List<LoadResult[]>[] results = [.. clients.Select(_ => new List<LoadResult[]>())];
        for (int set = 1; set <= sets; set++)
        {
            List<ChildProcess> processes = [];
            try
            {
                report.Progress($"{what}: processes {set} of {sets}, warming up");
                await StartAsync(processes, kinds, cancellation);
                for (int i = 0; i < clients.Length; i++)
                {
                    report.Progress($"{what}: processes {set} of {sets}, {DbFigures.Clients(clients[i])}");
                    results[i].Add(await MeasureAsync(processes, clients[i], cancellation));
                }
            }
            finally
            {
                processes.ForEach(process => process.Dispose());
            }
        }

        return [.. clients.Select((count, i) => (count, new LoadComparison(kinds, results[i])))];
    }

    private async Task StartAsync(List<ChildProcess> processes, LoadKind[] kinds, CancellationToken cancellation)
    {
        foreach (LoadKind kind in kinds)
        {
            processes.Add(await ChildProcess.StartOfAsync(
                ProgramOf(processes.Count),
                [LoadProcess.Part, kind.ToString(), databases.Orders, databases.Stock, $"{databases.IsMixed}"]));
        }

        foreach (ChildProcess process in processes)
        {
            // One Client first: many that wait for the compiler keep it from its work. By turns, for all open their
            // connections.
            await RunAsync(process, FirstTime, clients: 1, cancellation);
            await RunAsync(process, WarmTime, WarmClients, cancellation);
        }

        for (int i = 1; i < Math.Max(WarmRounds, WarmRoundsOfAKind * kinds.Length); i++)
        {
            await Task.WhenAll(processes.Select(process => RunAsync(process, WarmTime, WarmClients, cancellation)));
        }
    }

    private async Task<LoadResult[]> MeasureAsync(
        List<ChildProcess> processes, int clients, CancellationToken cancellation)
    {
        List<LoadResult>[] results = [.. processes.Select(_ => new List<LoadResult>())];
        foreach (ChildProcess process in processes)
        {
            await RunAsync(process, FirstTime, clients, cancellation); // opens its connections
        }

        for (int round = 0; round < Rounds; round++)
        {
            for (int turn = 0; turn < processes.Count; turn++)
            {
                int i = round % 2 == 0 ? turn : processes.Count - 1 - turn; // there and back
                results[i].Add(await RunAsync(processes[i], Time, clients, cancellation));
            }
        }

        return [.. results.Select(LoadResult.Middle)];
    }

    private async Task<LoadResult> RunAsync(
        ChildProcess process, TimeSpan time, int clients, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        string counted = CountsForces ? $" {LoadProcess.Counted}" : "";
        return LoadResult.OfLine(await process.AskAsync(
            string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds} {clients}{counted}")));
    }
}
