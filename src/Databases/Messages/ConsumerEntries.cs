using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Databases;

/// <summary>
/// A replica's consumers in its <see cref="ReplicaReport"/>, which is a list of problems. A reading is an entry of the
/// level Ok, with its name as the kind. Earlier releases skip the kinds that they do not know.
/// </summary>
internal static class ConsumerEntries
{
    /// <summary>
    /// Returns the entries for a replica's consumers. A reading's value is also in the cause, because a report is
    /// rewritten when a cause has changed.
    /// </summary>
    public static IEnumerable<HealthProblem> Of(NodeHealth consumers) => consumers.Problems.Concat(
        consumers.Readings.Select(one => new HealthProblem(one.Name, HealthLevel.Ok, one.Subject, $"{one.Value}", "")
        {
            Count = one.Value,
        }));

    /// <summary>Adds the consumers among the entries of all replicas. Each replica has its own duplicates.</summary>
    public static void Report(HealthFindings findings, IEnumerable<HealthProblem> entries)
    {
        foreach (IGrouping<(string Kind, string Queue), HealthProblem> same in
            entries.GroupBy(one => (one.Kind, one.Subject)))
        {
            (string kind, string queue) = same.Key;
            if (ProblemKinds.IsOfConsumer(kind) || kind == ProblemKinds.CheckFailed)
            {
                same.ToList().ForEach(findings.Add);
            }
            else if (kind == ReadingNames.ConsumerDuplicates)
            {
                findings.Read(kind, queue, same.Sum(one => one.Count));
            }
            else if (kind is ReadingNames.ConsumerSubscribed or ReadingNames.ConsumerParked)
            {
                findings.Read(kind, queue, same.Max(one => one.Count));
            }
        }
    }
}
