using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// A branch that an application enlisted: the session that holds the database connection, its owner, works in it,
/// prepares it and ends it. Where the owner is gone, or leaves it to us, the database's Server ends it by its name
/// (SEM-9, SEM-10).
/// </summary>
internal sealed class EnlistedBranch : LocalBranch
{
    // A Client needs no order for each branch: DoneCommit and RolledBack are its orders.
    private readonly bool _ownerIsClient;
    private SessionId? _owner;
    private bool _givenUp;

    internal EnlistedBranch(
        Lane lane, Coordinator coordinator, ApplicationBranch enlisted, SessionId session, bool ownerIsClient)
        : base(lane, coordinator, enlisted.Server, enlisted.Branch)
    {
        _owner = session;
        _ownerIsClient = ownerIsClient;
        At = new LocalServer(session, enlisted.Server, 0, []);
        Note = enlisted.Note;
        State = LocalState.Active;
    }

    /// <summary>From the log: its owner is gone.</summary>
    internal EnlistedBranch(Lane lane, Coordinator coordinator, string server, BranchId id, string note)
        : base(lane, coordinator, server, id) => Note = note;

    internal override bool IsEnlisted => true;

    internal override bool GivenUp => _givenUp;

    internal override Situation Situation => IsToCommit || !Settled ? Situation.Enlisted : Situation.Over;

    internal override bool OwnedBy(SessionId? session) => _owner is { } owner && owner == session;

    internal override bool PreparedBy(SessionId session, ApplicationBranch prepared)
    {
        if (State != LocalState.Active || !OwnedBy(session) || Server != prepared.Server)
        {
            return false;
        }

        Note = prepared.Note;
        State = LocalState.Ready;
        return true;
    }

    internal override void OverUnlessPrepared()
    {
        if (State == LocalState.Active)
        {
            State = LocalState.NoChange;
        }
    }

    internal override void Answered(SessionId from, BranchMessage message)
    {
        if (!OwnedBy(from) || message is not Done done || Settled)
        {
            base.Answered(from, message);
        }
        else if (Coordinator.IsUndecided)
        {
            GiveUp(done);
        }
        else if (done.Outcome == DoneOutcome.HandedOver)
        {
            TakeOver();
        }
        else
        {
            base.Answered(from, message);
        }
    }

    /// <summary>
    /// A scan shows it prepared: while its owner works for it, that is as it should be. One that does not show it
    /// proves nothing before it was told to end.
    /// </summary>
    internal override void Found(FoundState? found, LocalServer at)
    {
        if (found != FoundState.Ready)
        {
            return;
        }

        if (State == LocalState.Ended && IsToCommit)
        {
            State = LocalState.Committing; // it was said to be committed, and is not: no word counts more (SEM-10)
            _owner = null;
        }

        // With its registration it was told already (ServerBack), and may be about to carry that out.
        if (_owner is null && !(Lane.Owed.IsReporting(at) && At == at))
        {
            At = at;
            Repeat();
        }
    }

    /// <summary>Who worked for it is gone: the owner, or after it the database's Server.</summary>
    internal override void SessionLost()
    {
        if (_owner is null)
        {
            base.SessionLost();
            return;
        }

        bool undecided = State is LocalState.Active or LocalState.Ready && Coordinator.IsUndecided;
        TakeOver();
        if (undecided && !_ownerIsClient)
        {
            _givenUp = true;
            Coordinator.Failed(new Refusal(RefusalCode.ServerLost, $"The owner of a branch at {Server} has "
                + "disconnected."));
        }
    }

    internal override void ServerBack(LocalServer at)
    {
        if (_owner is null && at.IsDatabase)
        {
            At = at;
            Repeat();
        }
    }

    /// <summary>
    /// Its owner was told to roll back and does not answer: from now on it is the database's Server's.
    /// </summary>
    internal override void PresumeRolledBack()
    {
        if (State == LocalState.RollingBack && _owner is not null)
        {
            TakeOver();
        }

        base.PresumeRolledBack();
    }

    /// <summary>Its database's Server takes over; what the owner says later is not heard.</summary>
    internal override void OwnerIsLate()
    {
        if (State == LocalState.Committing && _owner is not null)
        {
            TakeOver();
        }
    }

    private protected override bool Order(BranchMessage order, long after = 0) =>
        (_owner is not null && _ownerIsClient) || base.Order(order, after);

    /// <summary>Before the decision its owner has ended it, or cannot know how it stands: no commit any more.</summary>
    private void GiveUp(Done done)
    {
        _givenUp = true;
        if (done.Outcome == DoneOutcome.HandedOver)
        {
            TakeOver();
        }
        else
        {
            State = LocalState.Ended;
            if (done.Outcome != DoneOutcome.RolledBack)
            {
                Coordinator.Damaged(DamageOf(Lane.Self.Node, done));
            }
        }

        Coordinator.GivenUp();
    }

    private void TakeOver()
    {
        _owner = null;
        At = Lane.Servers.Find(Server) is { IsDatabase: true } database ? database : null;
        Repeat();
    }

    private void Repeat()
    {
        switch (State)
        {
            case LocalState.Committing:
                Order(new Commit(Server, Coordinator.Action, Id, Note), Coordinator.DecidedAt);
                break;
            case LocalState.RollingBack when !Order(new RollbackBranch(Server, Coordinator.Action, Id, Note)):
                State = LocalState.Ended; // nothing is written of it: the next scan finds it and asks
                Coordinator.Settled();
                break;
        }
    }
}
