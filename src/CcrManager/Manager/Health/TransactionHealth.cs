using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Operator;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Health;

/// <summary>Asks the lanes for transactions that are in doubt, unconfirmed, damaged or quarantined.</summary>
internal sealed class TransactionHealth(LaneSet lanes, ManagerFailure failure, PeerStore peers, TimeProvider time)
    : IHealthSource
{
    private readonly Probe<Answer[]> _probe = new(TimeSpan.FromSeconds(8), time);

    public string Subject => "the transactions";

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        string? whyNot = failure.Reason;
        try
        {
            if (whyNot is null)
            {
                Report(findings, await _probe.AskAsync(_ => LaneQuery.AskAsync(lanes, Ask), cancellation)
                    .ConfigureAwait(false));
                return;
            }
        }
        catch (TimeoutException)
        {
            whyNot = failure.Reason ?? "The manager does not answer in time. It is overloaded, or its disk hangs.";
        }

        findings.Add(ProblemTable.ManagerFailed.Of("", whyNot, findings.Ccrctl("status")));
    }

    private static Answer Ask(LaneHost lane, ILaneCore core) => new(
        core.Live + lane.WaitingForLog, core.Describe(null, held: true),
        core.Stuck(HealthLimits.WaitingMs, int.MaxValue, out _));

    private void Report(HealthFindings findings, Answer[] answers)
    {
        ActionStatus[] held = [.. answers.SelectMany(one => one.Held)], all = [.. answers.SelectMany(one => one.Stuck)];
        ActionStatus[] stuck = Array.FindAll(all, one => !AwaitsOnly(one, peers.Retired));
        findings.Read(ReadingNames.Open, "", answers.Sum(one => one.Open) - (all.Length - stuck.Length));
        findings.AddTransactions(held, stuck);
    }

    /// <summary>True if the transaction is decided here, and waits only for retired nodes.</summary>
    public static bool AwaitsOnly(ActionStatus action, IReadOnlyList<NodeName> retired)
    {
        // A state that is not listed here counts as waiting, which is the safe side.
        List<string> awaited =
            [.. action.Branches.Where(b => b.State is not ("I" or "SN" or "Ended" or "NoChange")).Select(b => b.To)];
        if (action.Superior is { } superior && action.State.StartsWith("Ready", StringComparison.Ordinal))
        {
            awaited.Add(WirePhrases.NodeLabel + superior.Value); // a manual decision awaits its outcome
        }

        return action.Outcome is Outcome.Committed or Outcome.RolledBack && awaited.Count > 0
            && awaited.TrueForAll(to => retired.Any(node => to == WirePhrases.NodeLabel + node.Value));
    }

    public static bool HasBranchAt(ActionStatus action, NodeName node) =>
        action.Branches.Any(one => one.To == WirePhrases.NodeLabel + node.Value);

    private sealed record Answer(int Open, IReadOnlyList<ActionStatus> Held, IReadOnlyList<ActionStatus> Stuck);
}
