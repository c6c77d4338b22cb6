namespace Ccr.TestRunner;

/// <summary>tests/parts.txt: which long tests CI runs, and which part runs each of the others.</summary>
internal sealed class Parts
{
    public const string File = "tests/parts.txt";

    /// <summary>What every CI run has: the quick and the integration tier, and some long tests.</summary>
    public const string Ci = "ci";

    private readonly Dictionary<string, string> _parts = [];

    public Parts(IEnumerable<string> lines)
    {
        string? part = null;
        foreach (string line in lines.Select(line => line.Split('#')[0].Trim()).Where(line => line.Length > 0))
        {
            if (line is ['[', .. string name, ']'])
            {
                part = name;
            }
            else if (part is null || !_parts.TryAdd(line, part))
            {
                throw new UsageException($"{File}: {line} must stand once, below a line such as [{Ci}].");
            }
        }
    }

    /// <summary>The parts that CI does not run.</summary>
    public IEnumerable<string> Names => _parts.Values.Distinct().Where(name => name != Ci);

    /// <summary>The directories, classes and repetitions that the file names.</summary>
    public IEnumerable<string> Entries => _parts.Keys;

    /// <summary>The part that runs these tests, or <see cref="Ci"/>. The most specific entry decides.</summary>
    public string Of(TestClass tests) => tests.Tier != Tier.Long ? Ci
        : EntriesFor(tests).Select(_parts.GetValueOrDefault).FirstOrDefault(part => part is not null)
            ?? throw new UsageException($"{File}: no part runs {tests.Name}. Add {EntriesFor(tests).Last()} to one.");

    private static IEnumerable<string> EntriesFor(TestClass tests)
    {
        string[] path = [.. tests.Group.Split('/'), tests.TypeName.Split('.')[^1].Split('+')[0]];
        return tests.Suffix is ""
            ? Enumerable.Range(0, path.Length).Select(dropped => string.Join('/', path[..^dropped]))
            : [tests.Suffix];
    }
}
