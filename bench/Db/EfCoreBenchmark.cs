namespace Ccr.Bench.Db;

/// <summary>EF Core contexts that are registered with UseCcr, against contexts on CreateConnection.</summary>
internal sealed class EfCoreBenchmark : IBenchmark
{
    public string Name => "db-ef";

    public string Group => "db";

    public string Summary => "EF Core in a scope over two PostgreSQL: UseCcr against CreateConnection";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: starting two clusters");
        await using DbParties parties = await DbParties.StartAsync();
        if (await OtherBuild.BenchAsync() is { } before)
        {
            await CompareAsync(before, parties, report, cancellation);
            return;
        }

        LoadTurns turns = new(parties.Addresses, report) { Rounds = 6 };
        IReadOnlyList<(int Clients, LoadComparison Run)> runs = await turns.RunAsync(
            Name, [1, 8, 64], sets: 1, [LoadKind.EfCreateConnection, LoadKind.EfUseCcr], cancellation);
        foreach ((int clients, LoadComparison run) in runs)
        {
            report.Add(run.Rate($"EF Core with UseCcr, {DbFigures.Clients(clients)}", LoadKind.EfUseCcr, 0.9));
        }
    }

    /// <summary>UseCcr against that of another build, in pairs of short turns.</summary>
    private async Task CompareAsync(string before, DbParties parties, IReport report, CancellationToken cancellation)
    {
        LoadTurns turns = new(parties.Addresses, report)
        {
            Time = TimeSpan.FromSeconds(0.4),
            Rounds = 25,
            WarmRoundsOfAKind = 10,
            ProgramOf = process => process % 2 == 0 ? before : null,
        };
        foreach ((int clients, LoadComparison run) in
            await turns.RunAsync(Name, [1, 8, 64], sets: 1, [LoadKind.EfUseCcr, LoadKind.EfUseCcr], cancellation))
        {
            report.Add(BeforeBenchmark.Against(
                $"EF Core with UseCcr, {DbFigures.Clients(clients)}", run.Rates(1), run.Rates(0), least: 0.97));
        }
    }
}
