using System.Buffers.Text;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;

namespace Ccr.Ccrctl.Store;

/// <summary>The problems that living replicas have written to their slots (ADR 0033).</summary>
internal static class ReportedProblems
{
    public static IEnumerable<HealthProblem> Of(StoredSlot slot, string liveness) =>
        liveness == StoreStatus.Alive && slot.Row.State.GetValueOrDefault(ReplicaReport.StateName) is { } stored
        && Base64.IsValid(stored)
        && ReplicaReport.Decode(Convert.FromBase64String(stored), slot.Row.Owner) is { } report
            ? report.ProblemsAt(slot.Row.Node)
            : [];

    /// <summary>Adds all of them, except those that the store's own records have already shown.</summary>
    public static void Add(HealthFindings findings, (StoredSlot Slot, string Liveness)[] slots)
    {
        ILookup<(string, string), HealthLevel> shown =
            findings.ToReport().Problems.ToLookup(one => (one.Kind, one.Node), one => one.Level);
        foreach ((StoredSlot slot, string liveness) in slots)
        {
            foreach (HealthProblem problem in Of(slot, liveness).Where(one => !IsShownOtherwise(one)))
            {
                string node = problem.Node.Length == 0 ? slot.Row.Node : problem.Node;
                if (problem.Kind != ProblemKinds.InDoubt || !shown[(problem.Kind, node)].Any(of => of >= problem.Level))
                {
                    findings.Add(problem with { Node = node, Command = CommandFor(findings, problem.Kind) });
                }
            }
        }

        ConsumerEntries.Report(findings, slots.SelectMany(one => Of(one.Slot, one.Liveness)));
    }

    /// <summary>
    /// The log has the damage, and is more recent than the report. A problem of the store that names a slot is the
    /// reason of a failed takeover.
    /// </summary>
    private static bool IsShownOtherwise(HealthProblem problem) => ProblemKinds.IsOfConsumer(problem.Kind)
        || problem is { Level: HealthLevel.Ok } or { Kind: ProblemKinds.HeuristicDamage or ProblemKinds.CheckFailed }
            or { Kind: ProblemKinds.StoreDegraded, Node.Length: > 0 };

    private static string CommandFor(HealthFindings findings, string kind) => kind switch
    {
        ProblemKinds.Unconfirmed => findings.Ccrctl("list"),
        ProblemKinds.InDoubt or ProblemKinds.Quarantined => findings.Ccrctl("list --held"),
        _ => "",
    };
}
