using System.Globalization;

namespace Ccr.TestRunner;

/// <summary>tests/costs.tsv: the cost of test classes. A class needs no row.</summary>
internal sealed class CostTable(IEnumerable<Cost> rows)
{
    public const string File = "tests/costs.tsv";

    /// <summary>Budgets, in minutes on two idle cores. With the build and the lint they keep CI within 25.</summary>
    public const double QuickMinutes = 2, IntegrationMinutes = 8, CiLongMinutes = 3;

    private const string Header = "group\tclass\ttier\tcores\tseconds";

    private readonly Dictionary<string, Cost> _rows = rows.ToDictionary(row => row.Class.Key);

    public IEnumerable<Cost> Rows => _rows.Values;

    public static CostTable Parse(IEnumerable<string> lines)
    {
        Cost[] parsed = [.. lines.Where(line => line.Trim().Length > 0 && line != Header).Select(ParseRow)];
        return parsed.CountBy(row => row.Class.Key).FirstOrDefault(key => key.Value > 1).Key is { } twice
            ? throw new UsageException($"{File} has two rows for {twice}.")
            : new CostTable(parsed);
    }

    /// <summary>The row of a class. A class without one gets an estimate.</summary>
    public Cost Of(TestClass tests) => _rows.TryGetValue(tests.Key, out Cost? row)
        ? row with { Class = tests }
        : new Cost(tests, 0.5, tests.Methods.Count * Math.Pow(8, (int)(tests.UsesConda ? Tier.Quick : tests.Tier)) / 4);

    /// <summary>Adds or replaces a row.</summary>
    public void Record(Cost row) => _rows[row.Class.Key] = row;

    /// <summary>The rows of these suites whose tests no longer exist.</summary>
    public List<Cost> Obsolete(IReadOnlyCollection<TestClass> existing, IReadOnlyCollection<string> suites)
    {
        HashSet<string> keys = [.. existing.Select(tests => tests.Key)];
        return [.. Rows.Where(row => suites.Contains(row.Class.Suite) && !keys.Contains(row.Class.Key))];
    }

    public void Remove(Cost row) => _rows.Remove(row.Class.Key);

    /// <summary>The tiers that exceed their budget in CI. A class without a row counts with its estimate.</summary>
    /// <param name="parts">Says which long classes run in CI.</param>
    /// <param name="found">The classes of the suites that are built.</param>
    public IEnumerable<string> OverBudget(Parts parts, IEnumerable<TestClass> found)
    {
        Cost[] all = [.. Rows.UnionBy(found.Select(Of), row => row.Class.Key)];
        (string Name, double Minutes, double Budget, string Advice)[] tiers =
        [
            ("the quick tier", MinutesOf(row => row.Class.Tier == Tier.Quick), QuickMinutes,
                "Make tests cheaper, or give some the category Integration."),
            ("the integration tier", MinutesOf(row => row.Class.Tier == Tier.Integration), IntegrationMinutes,
                "Make tests cheaper, or give some the category Long."),
            ("CI's long tier", MinutesOf(row => row.Class.Tier == Tier.Long && parts.Of(row.Class) == Parts.Ci),
                CiLongMinutes, $"Make tests cheaper, or move some to a part in {Parts.File}."),
        ];
        return from tier in tiers
               where tier.Minutes > tier.Budget
               select $"{File}: {tier.Name} takes {tier.Minutes:0.00} minutes of {tier.Budget}. Measure new "
                   + $"classes with --record. {tier.Advice}";

        double MinutesOf(Func<Cost, bool> isCounted) => all.Where(isCounted).Sum(row => row.Minutes);
    }

    public IEnumerable<string> ToLines() => Rows
        .Select(row => string.Create(
            CultureInfo.InvariantCulture,
            $"{row.Class.Group}\t{row.Class.Key}\t"
            + $"{(row.Cores is Cost.AllCores ? "all" : row.Cores)}\t{row.Seconds:0.0}"))
        .Order(StringComparer.Ordinal).Prepend(Header);

    private static Cost ParseRow(string line)
    {
        static double Number(string text) =>
            double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double n) ? n : -1;

        if (line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
                is [string group, string name, string word, string cores, string seconds]
            && Enum.TryParse(word, ignoreCase: true, out Tier tier)
            && (cores == "all" || Number(cores) > 0) && Number(seconds) >= 0)
        {
            return new Cost(
                new TestClass(group, name, tier), cores == "all" ? Cost.AllCores : Number(cores), Number(seconds));
        }

        throw new UsageException($"{File}: cannot read '{line}'. The columns are: {Header.Replace('\t', ' ')}.");
    }
}
