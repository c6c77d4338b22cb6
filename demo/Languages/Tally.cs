namespace Ccr.Demo.Languages;

/// <summary>What the shop was told about its orders, compared with the rows.</summary>
/// <param name="Committed">The orders that were reported as committed.</param>
/// <param name="Failed">The orders that were reported as rolled back.</param>
/// <param name="Unknown">The orders whose outcome was reported as unknown, or whose shop was killed.</param>
/// <param name="Orders">The shop's rows.</param>
/// <param name="Charges">The service's rows.</param>
/// <param name="Split">The orders that are in only one database.</param>
/// <param name="Doubled">The orders that are in a database more than once.</param>
/// <param name="Misreported">The orders whose rows contradict the report, or that were never begun.</param>
public sealed record Tally(
    int Committed, int Failed, int Unknown, int Orders, int Charges, int Split, int Doubled, int Misreported)
{
    /// <summary>The ordinary writes that were reported as done. They share the transactions' pools.</summary>
    public int Notes { get; private init; }

    /// <summary>Those of them that a database lacks, or has more than once.</summary>
    public int WrongNotes { get; private init; }

    public bool Holds => (Split, Doubled, Misreported, WrongNotes) == (0, 0, 0, 0);

    /// <param name="reports">The last state that the shop has printed for each order.</param>
    /// <param name="orders">The IDs in the shop's database.</param>
    /// <param name="charges">The IDs in the service's database.</param>
    public static Tally Of(IReadOnlyDictionary<string, string> reports, string[] orders, string[] charges)
    {
        HashSet<string> stored = [.. orders, .. charges];
        int committed = reports.Values.Count(state => state == "committed");
        int failed = reports.Values.Count(state => state == "failed");
        return new Tally(
            committed,
            failed,
            reports.Count - committed - failed,
            orders.Length,
            charges.Length,
            stored.Count - orders.Intersect(charges).Count(),
            Repeated(orders).Union(Repeated(charges)).Count(),
            stored.Count(id => reports.GetValueOrDefault(id) is null or "failed")
                + reports.Count(report => report.Value == "committed" && !stored.Contains(report.Key)));
    }

    /// <param name="noted">The IDs of the ordinary writes that were reported as done.</param>
    /// <param name="databases">The IDs in each database.</param>
    public Tally WithNotes(IReadOnlyCollection<string> noted, params string[][] databases) => this with
    {
        Notes = noted.Count,
        WrongNotes = databases.SelectMany(ids => noted.Except(ids).Concat(Repeated(ids))).Distinct().Count(),
    };

    private static IEnumerable<string> Repeated(string[] ids) =>
        ids.CountBy(id => id).Where(id => id.Value > 1).Select(id => id.Key);
}
