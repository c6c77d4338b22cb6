namespace Ccr.TestRunner;

/// <summary>What --resume reads. A line has a class that has passed, its tier, and the commit that it ran on.</summary>
internal sealed class PassedClasses
{
    private readonly Dictionary<string, string> _commits = [];

    public PassedClasses(IEnumerable<string> lines)
    {
        foreach (string[] fields in lines.Select(line => line.Split('\t')))
        {
            _commits[string.Join('\t', fields.Take(2))] =
                fields is [_, _, [_, ..] commit] ? commit : "an unknown commit";
        }
    }

    public static string LineOf(TestClass tests, string commit) => $"{tests.Key}\t{commit}";

    public bool Has(TestClass tests) => _commits.ContainsKey(tests.Key);

    /// <summary>Names the commits, because a pass on another one does not prove this source.</summary>
    public string Describe(IReadOnlyCollection<Cost> selected)
    {
        string[] commits = [.. selected.Where(row => Has(row.Class)).Select(row => _commits[row.Class.Key])];
        return $"{commits.Length} of {selected.Count} classes have passed before"
            + string.Concat(commits.CountBy(commit => commit).Select(one => $", {one.Value} on {one.Key}")) + ".";
    }
}
