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
        List<Cost> classes = [], deferred = [];
        double left = CostTable.LongMinutes - all.Where(row => row.Slice == slice).Sum(row => row.Minutes);

        // A new class always runs. So does one whose own file has changed, but not its repetition on other servers.
        bool IsEdited(Cost row) =>
            row.Slice == 0 || (!row.Class.UsesConda && changes?.Contains(row.Class.Files[0]) == true);
        foreach (Cost row in all.OrderByDescending(IsEdited).ThenBy(row => row.Minutes))
        {
            if (row.Class.Tier == Tier.Integration || row.Slice == slice)
            {
                classes.Add(row);
            }
            else if (row.Class.Tier == Tier.Long && (IsEdited(row) || changedAreas.Contains(row.Area)))
            {
                bool runs = IsEdited(row) || row.Minutes <= left;
                (runs ? classes : deferred).Add(row);
                left -= runs ? row.Minutes : 0;
            }
        }

        return new CiSelection(classes, changedAreas, deferred);
    }
}
