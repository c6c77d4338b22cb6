using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions;

/// <summary>
/// How branches join an action that an application prepares and ends itself (SEM-9): enlisted before their work is
/// prepared, and said to be prepared before the action is closed. The session is not answered; what cannot be is rolled
/// back.
/// </summary>
internal sealed class Enlistments(Lane lane)
{
    /// <summary>A session will prepare these branches itself.</summary>
    internal void Enlist(Coordinator coordinator, SessionId session, Enlist enlist)
    {
        bool isClient = enlist.Branch is null;
        if (isClient && coordinator.Clients.Opener == session && enlist.Branches.Count > 0)
        {
            coordinator.Clients.OpenerEnlists();
        }

        foreach (ApplicationBranch branch in enlist.Branches)
        {
            if (!coordinator.IsUndecided || (isClient && coordinator.Clients.Opener != session))
            {
                // It hears, or has heard, that the action is over; what it prepares all the same, a scan finds.
                return;
            }

            if (Objection(coordinator, branch) is { } why)
            {
                coordinator.Failed(why);
                return;
            }

            coordinator.Branches.Add(new EnlistedBranch(lane, coordinator, branch, session, isClient));
        }
    }

    /// <summary>The database said that these are prepared.</summary>
    internal static void Prepared(Coordinator coordinator, SessionId session, Prepared prepared)
    {
        foreach (ApplicationBranch branch in prepared.Branches)
        {
            if (!coordinator.IsUndecided)
            {
                return;
            }

            if (coordinator.Branches.FindLocal(branch.Branch)?.PreparedBy(session, branch) is not true)
            {
                coordinator.Failed(new Refusal(RefusalCode.NotBegun,
                    $"{branch.Branch} at {branch.Server} is said to be prepared, and was not enlisted before."));
                return;
            }
        }

        if (prepared.NamesCaller)
        {
            coordinator.Up?.AcceptOffer();
        }
    }

    private Refusal? Objection(Coordinator coordinator, ApplicationBranch branch)
    {
        if (coordinator.Branches.Count >= Limits.BranchesPerActionMax)
        {
            return new Refusal(
                RefusalCode.Limit, $"A transaction can have at most {Limits.BranchesPerActionMax} branches here.");
        }

        if (lane.Servers.Find(branch.Server) is not { IsDatabase: true } database)
        {
            return new Refusal(RefusalCode.NoSuchServer,
                $"{branch.Server} is not a registered database of {lane.Self.Node}: register it, so that its branches "
                + "can be recovered.");
        }

        if (lane.Owed.Objection(database) is { } owes)
        {
            return owes;
        }

        bool isNew = branch.Branch.Initiator.Equals(lane.SelfTitle)
            && !lane.Actions.Knows(coordinator.Action, branch.Branch);
        return isNew
            ? null
            : new Refusal(RefusalCode.WrongState, $"{branch.Branch} is no new branch of {lane.Self.Node}.");
    }
}
