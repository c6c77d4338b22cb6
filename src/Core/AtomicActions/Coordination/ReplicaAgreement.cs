using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// Makes all callers in one transaction use the same replica of a service, so that they share its locks (SEM-11). Each
/// caller proposes a replica. The proposal travels up to the root, which responds with the first proposal that it has
/// received.
/// </summary>
internal sealed class ReplicaAgreement(Lane lane, Coordinator coordinator)
{
    private List<Choice>? _choices;
    private Dictionary<long, (ReplicaData Proposal, Action<NodeName, string> Respond)>? _waiting;
    private long _references;

    /// <summary>Proposes a replica for a call from this node.</summary>
    /// <param name="server">The service.</param>
    /// <param name="node">The replica that this node would pick.</param>
    /// <param name="failed">The replica that this node could not reach, or none.</param>
    /// <param name="chosen">Called with the transaction's replica and its manager's address, at once or later.</param>
    internal void Propose(string server, NodeName node, NodeName failed, Action<NodeName, string> chosen) => Route(
        new ReplicaData(
            0, 0, server, node, lane.Associations.AddressOf(node), lane.Self.Node, failed.IsNone ? null : failed),
        chosen);

    /// <summary>Handles a proposal from a subordinate.</summary>
    internal void Proposed(RemoteBranch from, Association association, ReplicaData proposal) => Route(
        proposal,
        (node, address) =>
        {
            // After the branch's end, its association may carry another branch.
            if (from.VotePending && ReferenceEquals(association.User, from))
            {
                association.Send(proposal with { Node = node, Address = address });
            }
        });

    /// <summary>Handles the superior's response. A superior cannot direct a call to another application.</summary>
    internal void Answered(ReplicaData answer)
    {
        if (_waiting is not null && _waiting.Remove(answer.Reference, out var pending))
        {
            ReplicaData chosen = IsOfOneService(answer, pending.Proposal) ? answer : pending.Proposal;
            pending.Respond(chosen.Node, chosen.Address);
        }
    }

    private static bool IsOfOneService(ReplicaData one, ReplicaData other) =>
        one.Server == other.Server && (one.Node == other.Node || SlotNames.AreOfOneApplication(one.Node, other.Node));

    private void Route(ReplicaData proposal, Action<NodeName, string> answer)
    {
        if (coordinator is { RootChoosesReplicas: true, Up.WhileUndecided: { } association })
        {
            (_waiting ??= []).Add(++_references, (proposal, answer));
            association.Send(proposal with { Association = association.Number, Reference = _references });
            return;
        }

        ReplicaData chosen = coordinator.Up is null ? Choose(proposal) : proposal;
        answer(chosen.Node, chosen.Address);
    }

    /// <summary>
    /// Chooses the replica at the root. A replica that has failed is replaced only if no other caller was given it,
    /// because that caller may have a branch there.
    /// </summary>
    private ReplicaData Choose(ReplicaData proposal)
    {
        if ((_choices ??= new(1)).Find(one => IsOfOneService(one.Replica, proposal)) is not { } choice)
        {
            if (_choices.Count < Limits.BranchesPerActionMax)
            {
                _choices.Add(new Choice { Replica = proposal });
            }

            return proposal;
        }

        choice.IsShared |= choice.Replica.Caller != proposal.Caller;
        if (!choice.IsShared && choice.Replica.Node == proposal.Failed)
        {
            choice.Replica = proposal;
        }

        return choice.Replica;
    }

    private sealed class Choice
    {
        public required ReplicaData Replica { get; set; }

        public bool IsShared { get; set; }
    }
}
