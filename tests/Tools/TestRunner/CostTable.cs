using System.Globalization;

namespace Ccr.TestRunner;

/// <summary>tests/costs.tsv: the area, tier, slice and cost of test classes. A class needs no row.</summary>
internal sealed class CostTable(IEnumerable<Cost> rows)
{
    public const string File = "tests/costs.tsv";

    /// <summary>Budgets, in minutes on two idle cores. With the build and the lint they add up to CI's 30.</summary>
    public const double QuickMinutes = 2, IntegrationMinutes = 8;

    /// <summary>The budget for long tests in one CI run. The changed areas get what the slice leaves of it.</summary>
    public const double LongMinutes = 9;

    /// <summary>Long classes whose own file has changed get at least this much, also beside a full slice.</summary>
    public const double EditedMinutes = 2;

    private const string Header = "group\tclass\ttier\tarea\tslice\tcores\tseconds";

    private readonly Dictionary<string, Cost> _rows = rows.ToDictionary(row => row.Class.Key);

    public IEnumerable<Cost> Rows => _rows.Values;

    public int SliceCount => Rows.Select(row => row.Slice).Append(1).Max();

    public static CostTable Parse(IEnumerable<string> lines)
    {
        Cost[] parsed = [.. lines.Where(line => line.Trim().Length > 0 && line != Header).Select(ParseRow)];
        return parsed.CountBy(row => row.Class.Key).FirstOrDefault(key => key.Value > 1).Key is { } twice
            ? throw new UsageException($"{File} has two rows for {twice}.")
            : new CostTable(parsed);
    }

    /// <summary>The row of a class. A class without one gets an estimate, and a slice if it is long.</summary>
    public Cost Of(TestClass tests, Areas areas) => _rows.TryGetValue(tests.Key, out Cost? row)
        ? row with { Class = tests }
        : new Cost(
            tests, areas.OfTests(tests), tests.Tier == Tier.Long ? SliceOfNeighbors(tests) : 0, 0.5,
            tests.Methods.Count * Math.Pow(8, (int)(tests.UsesConda ? Tier.Quick : tests.Tier)) / 4);

    /// <summary>Adds or replaces a row.</summary>
    public void Record(Cost row) => _rows[row.Class.Key] = row;

    /// <summary>The rows of these suites whose tests no longer exist.</summary>
    public List<Cost> Obsolete(IReadOnlyCollection<TestClass> existing, IReadOnlyCollection<string> suites)
    {
        HashSet<string> keys = [.. existing.Select(tests => tests.Key)];
        return [.. Rows.Where(row => suites.Contains(row.Class.Suite) && !keys.Contains(row.Class.Key))];
    }

    public void Remove(Cost row) => _rows.Remove(row.Class.Key);

    /// <summary>The tiers and slices that exceed their budget.</summary>
    public IEnumerable<string> OverBudget()
    {
        (string Name, double Minutes, double Budget, string Advice)[] parts =
        [
            ("the quick tier", MinutesOf(row => row.Class.Tier == Tier.Quick), QuickMinutes,
                "Make tests cheaper, or give some the category Integration."),
            ("the integration tier", MinutesOf(row => row.Class.Tier == Tier.Integration), IntegrationMinutes,
                "Make tests cheaper, or give some the category Long."),
            .. Enumerable.Range(1, SliceCount).Select(slice => (
                $"slice {slice}", MinutesOf(row => row.Slice == slice), LongMinutes,
                "Move a class to another slice, or to a new one.")),
        ];
        return from part in parts
               where part.Minutes > part.Budget
               select $"{File}: {part.Name} takes {part.Minutes:0.00} minutes of {part.Budget}. {part.Advice}";
    }

    public IEnumerable<string> ToLines() => Rows
        .Select(row => string.Create(
            CultureInfo.InvariantCulture,
            $"{row.Class.Group}\t{row.Class.Key}\t{row.Area}\t{(row.Slice == 0 ? "-" : row.Slice)}\t"
            + $"{(row.Cores is Cost.AllCores ? "all" : row.Cores)}\t{row.Seconds:0.0}"))
        .Order(StringComparer.Ordinal).Prepend(Header);

    private static Cost ParseRow(string line)
    {
        static double Number(string text) =>
            double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double n) ? n : -1;

        if (line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
                is [string group, string name, string word, string area, string slice, string cores, string seconds]
            && Enum.TryParse(word, ignoreCase: true, out Tier tier)
            && (tier == Tier.Long ? Number(slice) >= 1 : slice == "-")
            && (cores == "all" || Number(cores) > 0) && Number(seconds) >= 0)
        {
            return new Cost(
                new TestClass(group, name, tier), area, slice == "-" ? 0 : (int)Number(slice),
                cores == "all" ? Cost.AllCores : Number(cores), Number(seconds));
        }

        throw new UsageException(
            $"{File}: cannot read '{line}'. The columns are: {Header.Replace('\t', ' ')}. "
            + "A long class has a slice from 1 up, and the others have '-'.");
    }

    /// <summary>
    /// The cheapest slice that has tests of the same directory, because those may share servers or a build. Otherwise
    /// the cheapest of all. Only the table decides, so another new class does not move this one.
    /// </summary>
    private int SliceOfNeighbors(TestClass tests)
    {
        int[] near = [.. Rows.Where(row => row.Slice > 0 && row.Class.Group == tests.Group).Select(row => row.Slice)];
        return (near.Length > 0 ? near.Distinct().Order() : Enumerable.Range(1, SliceCount))
            .MinBy(slice => MinutesOf(row => row.Slice == slice));
    }

    private double MinutesOf(Func<Cost, bool> isCounted) => Rows.Where(isCounted).Sum(row => row.Minutes);
}
