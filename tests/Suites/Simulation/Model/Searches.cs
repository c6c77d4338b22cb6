using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Ccr.Model;

/// <summary>What the tests of each model do: search it whole, and search it with each seeded mistake.</summary>
internal static partial class Searches
{
    /// <summary>Every history of a configuration keeps the invariants.</summary>
    public static void Holds(Configuration configuration, ITestOutputHelper output) =>
        Evidence.Evidence.Of("model", configuration.Name, evidence => Search(configuration, output, evidence));

    /// <summary>Each mistake is found by an invariant that speaks of it; what found it is written as a table.</summary>
    /// <param name="model">The file of the model.</param>
    /// <param name="mutants">Its mistakes.</param>
    /// <param name="part">In the evidence, and in the name of the table.</param>
    /// <param name="output">Of the test.</param>
    /// <param name="options">For the verifier itself.</param>
    public static void FindAll(
        string model, IReadOnlyList<Mutant> mutants, string part, ITestOutputHelper output, string options = "") =>
        Evidence.Evidence.Of("model", part, evidence =>
        {
            var table = new StringBuilder("| mutant | what | found by | states | seconds |\n|---|---|---|---|---|\n");
            string[] missed =
                [.. mutants.GroupBy(m => m.Defines).SelectMany(group => Missed(model, group, options, table))];
            output.WriteLine(table.ToString());
            WriteTable(part, table.ToString());
            evidence.Count("seeded", mutants.Count).Count("killed", mutants.Count - missed.Length);
            Assert.True(missed.Length == 0, string.Join('\n', missed));
        });

    /// <summary>The numbers of the mistakes that stand in a model's sources.</summary>
    public static int[] SeededIn(string sources) =>
        [.. Seeded().Matches(sources).Select(m => int.Parse(m.Groups[1].ValueSpan)).Distinct().Order()];

    private static void Search(Configuration configuration, ITestOutputHelper output, Evidence.Evidence evidence)
    {
        using var pan = new Pan(configuration.Defines, configuration.Options, configuration.Model);
        Found found = pan.Search(configuration.Search);
        output.WriteLine($"{configuration.Name}: {found.States:N0} states, {found.Transitions:N0} transitions, depth "
            + $"{found.Depth:N0}, {found.Seconds:N1} s, {found.MemoryMb:N0} MiB {configuration.Options}");
        evidence.Count("distinct states", found.States).Count("transitions", found.Transitions)
            .Count("depth", found.Depth).Count("search seconds", Math.Round(found.Seconds, 1))
            .Count("memory MB", Math.Round(found.MemoryMb));
        Assert.True(found.Broken is null, $"{configuration.Defines}: {found.Output}");
        Assert.True(found.IsWhole, $"The search was cut short: {found.Output}");
        Assert.True(found.MemoryMb > 0, $"spin names its memory in other words: {found.Output}");
    }

    private static IEnumerable<string> Missed(
        string model, IGrouping<string, Mutant> group, string options, StringBuilder table)
    {
        using var pan = new Pan(group.Key, model: model);
        foreach (Mutant mutant in group)
        {
            Found found = pan.Search(options, mutant.Number);
            table.AppendLine(CultureInfo.InvariantCulture,
                $"| {mutant.Number} | {mutant.What} | {found.Broken} | {found.States} | {found.Seconds:F2} |");
            if (found.Rule is null || !mutant.Rules.Contains(found.Rule))
            {
                yield return $"{mutant.Number} ({mutant.What}): {found.Broken ?? "not found"}";
            }
        }
    }

    private static void WriteTable(string part, string table)
    {
        if (Environment.GetEnvironmentVariable("CCR_EVIDENCE") is { Length: > 0 } folder)
        {
            Directory.CreateDirectory(folder);
            File.WriteAllText(Path.Combine(folder, $"model.{part.Replace(' ', '-')}.md"), table);
        }
    }

    [GeneratedRegex(@"mutant\((\d+)\)")]
    private static partial Regex Seeded();
}
