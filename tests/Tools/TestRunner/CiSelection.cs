namespace Ccr.TestRunner;

/// <summary>The tests of <c>./ccr test --ci</c>.</summary>
/// <param name="Classes">What runs.</param>
/// <param name="ChangedAreas">The areas with a change.</param>
/// <param name="Deferred">Long classes of those areas that did not fit the budget. Their slices run them.</param>
internal sealed record CiSelection(List<Cost> Classes, string[] ChangedAreas, List<Cost> Deferred)
{
    /// <param name="all">All classes.</param>
    /// <param name="areas">The areas of the paths.</param>
    /// <param name="changes">The changed files. Null: unknown, so every area counts as changed.</param>
    /// <param name="slice">The slice that is next.</param>
    public static CiSelection Of(IReadOnlyList<Cost> all, Areas areas, string[]? changes, int slice)
    {
        string[] changedAreas =
            [.. changes?.SelectMany(areas.Of).Distinct().Order(StringComparer.Ordinal) ?? areas.All];

        // The repetition of an edited class on other servers counts only for its area.
        bool IsEdited(Cost row) => row.Class.Suffix is "" && changes?.Contains(row.Class.Files[0]) == true;
        Cost[] longs = [.. all.Where(row => row.Class.Tier == Tier.Long)];
        List<Cost> classes = [.. longs.Where(row => row.Slice == slice)], deferred = [];
        double Left() => CostTable.LongMinutes - classes.Sum(row => row.Minutes);
        Add(IsEdited, Math.Max(Left(), CostTable.EditedMinutes));
        Add(row => row.Class.Platform is null && changedAreas.Contains(row.Area), Left());

        classes.AddRange(all.Where(row => row.Class.Tier == Tier.Integration));
        return new CiSelection(classes, changedAreas, deferred);

        void Add(Func<Cost, bool> isWanted, double left)
        {
            foreach (Cost[] unit in longs.Except(classes).Except(deferred).Where(isWanted)
                .GroupBy(UnitOf, (_, rows) => rows.ToArray()).OrderBy(MinutesOf).ToList())
            {
                left -= MinutesOf(unit);
                (left >= 0 ? classes : deferred).AddRange(unit);
            }
        }
    }

    /// <summary>Packaging classes run together, because only the first one's cost includes their build.</summary>
    private static string UnitOf(Cost row) => row.Class.Suite == "Packaging" ? $"{row.Slice}" : row.Class.Key;

    private static double MinutesOf(Cost[] rows) => rows.Sum(row => row.Minutes);
}
