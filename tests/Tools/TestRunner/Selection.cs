namespace Ccr.TestRunner;

/// <summary>The tests that a command line selects. No date, cache or diff has a say.</summary>
internal static class Selection
{
    /// <summary>These classes, and their repetitions on other platforms.</summary>
    public static List<Cost> WithRepetitions(IReadOnlyCollection<Cost> classes) =>
        [.. classes, .. Platform.All.SelectMany(platform => platform.RowsFor(classes))];

    public static List<Cost> Of(IEnumerable<Cost> all, Options options, Parts parts)
    {
        List<Cost> narrowed =
        [
            .. all.Where(row => options.Groups.Count == 0 || options.Groups.Any(row.Class.IsIn))
                .Where(row => options.Classes.Count == 0 || options.Classes.Contains(row.Class.TypeName.Split('.')[^1]))
                .Where(row => options.Platform is null || row.Class.Platform == options.Platform),
        ];
        List<Cost> selected = narrowed.FindAll(row => options.Part is null
            ? options.Tiers.Contains(row.Class.Tier)
            : row.Class.Tier != Tier.Quick && parts.Of(row.Class) == options.Part);
        IEnumerable<string> others = narrowed.Select(OptionFor).Distinct();
        return selected.Count > 0 ? selected : throw new UsageException(
            narrowed.Count == 0 ? "no test matches." : $"no test matches. Try {string.Join(" or ", others)} instead.");

        string OptionFor(Cost row) =>
            options.Part is null || row.Class.Tier == Tier.Quick ? $"--{row.Class.Tier}".ToLowerInvariant()
            : parts.Of(row.Class) is var part and not Parts.Ci ? $"--part {part}"
            : "--ci";
    }
}
