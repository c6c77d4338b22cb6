using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>Collects the problems and readings of one health report. Checks may add to it concurrently.</summary>
/// <param name="node">The node that is checked.</param>
/// <param name="directory">Its data directory, for the commands that problems suggest; null if it has none.</param>
internal sealed class HealthFindings(string node, string? directory)
{
    private readonly Lock _lock = new();
    private readonly List<HealthProblem> _problems = [];
    private readonly Dictionary<string, HealthReading> _readings = [];

    /// <summary>A complete command line for this node.</summary>
    public string Ccrctl(string arguments) =>
        directory is null ? $"ccrctl {arguments}" : $"ccrctl --data {ShellWord.Quoted(directory)} {arguments}";

    public void Add(HealthProblem problem)
    {
        lock (_lock)
        {
            _problems.Add(problem.Node.Length == 0 ? problem with { Node = node } : problem);
        }
    }

    /// <summary>Records that a check could not run.</summary>
    public void Failed(string subject, string cause) =>
        Add(ProblemTable.CheckFailed.Of(subject, cause, Ccrctl("status")));

    /// <summary>Records a value. Several values of one name and subject are combined.</summary>
    public void Read(string name, string subject, long value)
    {
        lock (_lock)
        {
            string key = $"{name} {subject}";
            _readings[key] = new HealthReading(name, subject, _readings.TryGetValue(key, out HealthReading? other)
                ? ReadingNames.Combine(name, other.Value, value)
                : value);
        }
    }

    /// <summary>Adds the report of a Server, or of another manager in this process.</summary>
    public void Include(NodeHealth report)
    {
        foreach (HealthProblem problem in report.Problems)
        {
            Add(problem);
        }

        foreach (HealthReading reading in report.Readings)
        {
            Read(reading.Name, reading.Subject, reading.Value);
        }
    }

    /// <summary>Joins the reports of several nodes. The same problem at two nodes is listed for each.</summary>
    public static NodeHealth Merge(IReadOnlyList<NodeHealth> reports)
    {
        HealthFindings all = new(string.Join(", ", reports.Select(one => one.Node).Distinct()), null);
        reports.ToList().ForEach(one => all.Include(one with { Problems = [] }));
        return all.ToReport() with
        {
            Problems =
            [
                .. reports.SelectMany(report => report.Problems.Select(
                        one => one.Node.Length == 0 ? one with { Node = report.Node } : one))
                    .DistinctBy(one => (one.Kind, one.Subject, one.Node, one.Cause)).OrderBy(one => Rank(one.Level)),
            ],
        };
    }

    public NodeHealth ToReport()
    {
        lock (_lock)
        {
            HealthReading[] readings = [.. _readings.Keys.Order(StringComparer.Ordinal).Select(key => _readings[key])];
            return new NodeHealth(0, node, _problems.Count == 0 ? [] : WorstFirst(), readings);
        }
    }

    private HealthProblem[] WorstFirst() =>
    [
        .. _problems.Where(one => !IsConsequence(one))
            .OrderBy(one => Rank(one.Level)).ThenBy(one => one.Kind, StringComparer.Ordinal)
            .ThenBy(one => one.Subject, StringComparer.Ordinal).ThenBy(one => one.Node != node)
            .DistinctBy(one => (one.Kind, one.Subject, ProblemKinds.IsShared(one.Kind) ? "" : one.Cause)),
    ];

    /// <summary>True if another problem explains this one. One cause should raise one alert.</summary>
    private bool IsConsequence(HealthProblem problem) => problem.Kind == ProblemKinds.TransactionsFailing
        && _problems.Exists(cause => ProblemKinds.RefusesTransactions(cause.Kind) || (cause.Subject == problem.Subject
            && cause.Kind is ProblemKinds.DatabaseUnreachable or ProblemKinds.ForeignBranches));

    /// <summary>
    /// Orders the levels. A check that could not run comes before a warning, because it may hide worse.
    /// </summary>
    private static int Rank(HealthLevel level) => level switch
    {
        HealthLevel.Critical => 0,
        HealthLevel.Warning => 2,
        HealthLevel.Ok => 3,
        _ => 1,
    };
}
