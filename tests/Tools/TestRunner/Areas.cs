namespace Ccr.TestRunner;

/// <summary>tests/areas.txt: the areas whose long tests a change of a file can break.</summary>
internal sealed class Areas(IEnumerable<string> lines)
{
    public const string File = "tests/areas.txt";

    private readonly string[][] _rules =
    [
        .. lines.Where(line => !line.StartsWith('#'))
            .Select(line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))
            .Where(words => words.Length > 0).OrderByDescending(words => words[0].Length),
    ];

    public IEnumerable<string> Prefixes => _rules.Select(rule => rule[0]);

    public IEnumerable<string> All => _rules.SelectMany(rule => rule[1..]).Distinct().Order(StringComparer.Ordinal);

    /// <summary>The longest matching prefix decides. A path without one is in all areas.</summary>
    public IEnumerable<string> Of(string path) =>
        _rules.FirstOrDefault(rule => path.StartsWith(rule[0], StringComparison.Ordinal))?[1..] ?? All;

    /// <summary>The area of a class that is not in the table yet.</summary>
    public string OfTests(TestClass tests) => Of($"tests/Suites/{tests.Group}/").FirstOrDefault() ?? All.First();
}
