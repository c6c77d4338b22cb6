using System.Globalization;

namespace Ccr.Bench.Db;

/// <summary>
/// Every mode as it is now against the same of another checkout, whose bench CCR_BEFORE names. A machine's disk changes
/// its pace from minute to minute by more than most changes of the code do: so each short turn is held against the one
/// next to it, and the middle of these ratios counts.
/// </summary>
internal sealed class BeforeBenchmark : IBenchmark
{
    private const string Variable = OtherBuild.Variable;
    private const int Sets = 2;
    private const double Least = 0.95; // two processes of the same build differ by so much

    private static readonly (string How, LoadKind Kind)[] s_modes =
    [
        ("action, a database decides", LoadKind.Deciding),
        ("action, the log of a service decides", LoadKind.Service),
        ("action, an embedded log decides", LoadKind.Embedded),
        ("assisted scope, a database decides", LoadKind.DecidingScope),
        ("assisted scope, the log decides", LoadKind.AssistedScope),
        ("managed scope", LoadKind.ManagedScope),
    ];

    public string Name => "db-before";

    public string Group => "before";

    public string Summary => $"All modes against those of another checkout: {Variable} names it";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        string before = await OtherBuild.BenchAsync()
            ?? throw new FileNotFoundException($"Name a commit, or another build's ccr-bench.dll, in {Variable}.");
        report.Progress($"{Name}: starting two clusters");
        await using DbParties parties = await DbParties.StartAsync();
        LoadTurns turns = new(parties.Addresses, report)
        {
            Time = TimeSpan.FromSeconds(0.4),
            Rounds = OtherBuild.IsShort ? 9 : 17,
            WarmRoundsOfAKind = 3,
            ProgramOf = process => process % 2 == 0 ? before : null,
        };

        // The clusters have connections for so many at a time.
        foreach ((string How, LoadKind Kind)[] modes in s_modes.Chunk(3))
        {
            LoadKind[] kinds = [.. modes.SelectMany(mode => new[] { mode.Kind, mode.Kind })];
            foreach ((int clients, LoadComparison run) in
                await turns.RunAsync(
                    Name, OtherBuild.IsShort ? [1, 32] : [1, 8, 32, 64], OtherBuild.IsShort ? 1 : Sets,
                    kinds, cancellation))
            {
                foreach ((int i, (string how, _)) in modes.Index())
                {
                    report.Add(Against($"{how}, {DbFigures.Clients(clients)}", run.Rates(2 * i + 1), run.Rates(2 * i)));
                }
            }
        }
    }

    internal static Figure Against(string name, double[] now, double[] before, double least = Least)
    {
        double[] ratios = [.. now.Zip(before, (one, other) => one / other).Order()];
        double middle = Math.Round(LoadResult.Middle(ratios), 2);
        string against = string.Create(
            CultureInfo.InvariantCulture,
            $"before: {LoadResult.Middle(before):F0}; half of {ratios.Length} pairs: {ratios[ratios.Length / 4]:F2} to "
            + $"{ratios[^(1 + (ratios.Length / 4))]:F2}");
        return new Figure(
            name, Math.Round(LoadResult.Middle(now)), "a second", against, middle, $"{DbFigures.Text(least)} or more",
            middle >= least);
    }
}
