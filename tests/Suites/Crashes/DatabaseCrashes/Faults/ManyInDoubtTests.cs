using System.Diagnostics;
using System.Globalization;
using Ccr.Databases.Testing;

namespace Ccr.DatabaseCrashes;

/// <summary>Thousands of branches in doubt over two databases: how long until the last one is over.</summary>
[Trait("Category", "Long")]
public sealed class ManyInDoubtTests(ITestOutputHelper output)
{
    private const int Workers = 24;
    private const int LimitMs = 120_000;

    // The owners end nothing of what is decided, for as long as preparing takes: nobody may take it over meanwhile.
    private const int OwnerTimeoutMs = 300_000;

    private static readonly int Branches = Evidence.Soak.IsOn ? 10_000 : 2_000;
    private static readonly int Actions = Branches / 2;

    [Fact]
    public Task Thousands_of_branches_in_doubt_are_finished_as_the_log_says() =>
        Evidence.Evidence.OfAsync("databases", "thousands in doubt", FinishAsync);

    private async Task FinishAsync(Evidence.Evidence evidence)
    {
        await using TwoDatabases two = await TwoDatabases.StartNewAsync(
            Actions, OwnerTimeoutMs, decides: false,
            "max_prepared_transactions=12000", "max_wal_size=2GB", "shared_buffers=128MB");
        Stopwatch preparing = Stopwatch.StartNew();
        two.Application.Tell($"hold {Actions} {Workers}");
        await two.Application.SaysAsync("held");
        output.WriteLine(Seconds($"prepared {Branches} branches in {preparing.Elapsed.TotalSeconds:0.0} s"));
        await two.Node.KillManagerAsync();
        await two.Application.KillAsync();
        int[] before = await Task.WhenAll(two.Parties.Select(p => p.PreparedAsync()));
        string ended = await two.Parties[0].Cluster.ScalarAsync(
            "SELECT 'committed ' || count(*) || ' of rows ' || min(id) || ' to ' || max(id) FROM t WHERE v = 1");
        Assert.True(
            before.Sum() == Branches,
            $"Prepared are {string.Join(" + ", before)} while their owner lived; {ended}\n{two.Node.LastWords}");

        await using BranchWatch branches = await BranchWatch.OpenAsync(two.Parties.Select(p => p.Cluster));
        Stopwatch watch = Stopwatch.StartNew();
        two.Node.StartManager();
        double first = await branches.FirstFreeAsync(watch, LimitMs);
        double last = await branches.LastOverAsync(watch, LimitMs);
        output.WriteLine(Seconds(
            $"from start: the first lock is free within {first:0.00} s, the last branch is over within {last:0.00} s"));
        evidence.Count("branches", Branches).Count("first free, s", Math.Round(first, 2))
            .Count("last over, s", Math.Round(last, 2));

        await two.QuietAsync();
        foreach (PostgreSqlParty party in two.Parties)
        {
            Assert.Equal("0", await party.Cluster.ScalarAsync(
                "SELECT count(*) FROM t WHERE v <> CASE WHEN id % 5 = 0 THEN 0 ELSE 1 END"));
        }
    }

    private static string Seconds(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
