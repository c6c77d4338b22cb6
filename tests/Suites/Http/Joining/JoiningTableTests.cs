namespace Ccr.Http.Tests;

/// <summary>Compares what joins a transaction with table.txt, which explains its cells.</summary>
[Trait("Category", "Integration")]
public sealed class JoiningTableTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    private const int RootPlaces = 4;
    private const string Nothing = "EnterNothing";

    [Fact]
    public async Task Each_way_has_its_recorded_result_in_each_place()
    {
        string[] roots = [.. Places.Keys.Take(RootPlaces)];
        List<string> lines = [LineOf("", [.. roots, "handler", "+Run"])];
        Dictionary<string, List<string>> rows = [];
        foreach (string way in Ways.All.Keys)
        {
            List<string> cells = [];
            foreach (string place in Places.Keys)
            {
                cells.Add(await CellAsync(way, place));
            }

            // Only differences are recorded: between HTTP and gRPC, and between EnterNothing and Suppress.
            rows[way] = cells =
                [.. cells[..RootPlaces], .. cells[^4..^2].Zip(cells[^2..], (a, b) => a == b ? a : $"{a}/{b}")];
            if (!way.StartsWith(Nothing, StringComparison.Ordinal)
                || rows.GetValueOrDefault($"Suppress{way[Nothing.Length..]}")?.SequenceEqual(cells) != true)
            {
                lines.Add(LineOf(way, cells));
            }
        }

        string observed = Path.Combine(AppContext.BaseDirectory, $"joining-{Environment.UserName}.txt");
        await File.WriteAllLinesAsync(observed, lines);
        string[] recorded = [.. File.ReadLines($"{ThisBuild.RepositoryRoot}tests/Suites/Http/Joining/table.txt")
            .Where(line => !line.StartsWith('#'))];
        Assert.True(
            lines.SequenceEqual(recorded),
            $"These rows of {observed} differ:\n{lines[0]}\n{string.Join('\n', lines.Except(recorded))}");
        await ExpectAsync(NewRow(), 0, 0);
        await Until.TrueAsync(async () => await PreparedAsync(Middle) == 0, "nothing stays prepared");
    }

    private static string LineOf(string way, IEnumerable<string> cells) =>
        $"{way,-37}{string.Concat(cells.Select(cell => $"{cell,-10}"))}".TrimEnd();

    private async Task<string> CellAsync(string way, string place)
    {
        (Exception? error, int committed) = await TryAsync(way, place, commits: true);
        (_, int rolledBack) = await TryAsync(way, place, commits: false);
        if (error is not null)
        {
            Output.WriteLine($"{way}, in {place}: {error.GetType().Name}: {error.Message}");
        }

        return (error, committed, rolledBack) switch
        {
            (null, 1, 0) => "joins",
            (null, 1, 1) => "outside",
            (null, 0, 0) => "no-row",
            (not null, 0, 0) => "error",
            (not null, 1, 1) => "stays",
            _ => $"{(error is null ? "ok" : "error")}:{committed}:{rolledBack}",
        };
    }
}
