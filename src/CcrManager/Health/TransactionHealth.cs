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

        findings.Add(
            new HealthProblem(ProblemKinds.ManagerFailed, HealthLevel.Critical, "", whyNot, findings.Ccrctl("status")));
    }

    private static Answer Ask(LaneHost lane, ILaneCore core) => new(
        core.Live + lane.WaitingForLog, core.Describe(null, held: true),
        core.Stuck(HealthLimits.WaitingMs, int.MaxValue, out _));

    private void Report(HealthFindings findings, Answer[] answers)
    {
        ActionStatus[] held = [.. answers.SelectMany(one => one.Held)], all = [.. answers.SelectMany(one => one.Stuck)];
        ActionStatus[] stuck = Array.FindAll(all, one => !AwaitsRetiredPeer(one));
        findings.Read(ReadingNames.Open, "", answers.Sum(one => one.Open) - (all.Length - stuck.Length));
        findings.AddTransactions(held, stuck);
    }

    /// <summary>It is decided here, and the operator has said that the confirmation will never come.</summary>
    private bool AwaitsRetiredPeer(ActionStatus action) => action.Outcome != Outcome.InDoubt
        && peers.Retired.Any(node => action.Superior == node || HasBranchAt(action, node));

    public static bool HasBranchAt(ActionStatus action, NodeName node) =>
        action.Branches.Any(one => one.To == WirePhrases.NodeLabel + node.Value);

    private sealed record Answer(int Open, IReadOnlyList<ActionStatus> Held, IReadOnlyList<ActionStatus> Stuck);
}
