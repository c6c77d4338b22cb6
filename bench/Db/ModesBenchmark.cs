namespace Ccr.Bench.Db;

/// <summary>
/// Every way to commit over two databases in one run, so that none gets slower by another's gain unseen. Each is held
/// against what it competes with.
/// </summary>
internal sealed class ModesBenchmark : IBenchmark
{
    private static readonly (string How, LoadKind Kind, LoadKind Against, double? Reach)[] s_rows =
    [
        ("action, a database decides", LoadKind.Deciding, LoadKind.Raw, 0.9),
        ("the least that a coordinator does", LoadKind.RawDecided, LoadKind.Raw, null),
        ("action, the log of a service decides", LoadKind.Service, LoadKind.RawDecided, 0.9),
        ("action, an embedded log decides", LoadKind.Embedded, LoadKind.RawDecided, 0.9),
        ("assisted scope, a database decides", LoadKind.DecidingScope, LoadKind.PlainScope, 0.9),
        ("assisted scope, the log decides", LoadKind.AssistedScope, LoadKind.PlainScope, null),
    ];

    public string Name => "db-modes";

    public string Group => "db";

    public string Summary => "Actions and scopes over two PostgreSQL clusters: all modes in one run, with their aims";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: starting two clusters");
        await using DbParties parties = await DbParties.StartAsync();
        LoadKind[] kinds = [.. s_rows.SelectMany(row => new[] { row.Against, row.Kind }).Distinct()];
        LoadTurns turns = new(parties.Addresses, report) { Rounds = 3, WarmRoundsOfAKind = 3 };
        foreach ((int clients, LoadComparison run) in
            await turns.RunAsync(Name, [1, 8, 32, 64], sets: 1, kinds, cancellation))
        {
            foreach ((string how, LoadKind kind, LoadKind against, double? reach) in s_rows)
            {
                report.Add(run.Against(against).Rate($"{how}, {DbFigures.Clients(clients)}", kind, reach));
            }
        }
    }
}
