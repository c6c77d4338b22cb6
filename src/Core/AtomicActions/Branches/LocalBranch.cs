using Ccr.AtomicActions.Contract;
using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>Where a Server's part of an action stands, as the manager knows it.</summary>
internal enum LocalState
{
    Beginning,
    Active,
    Preparing,
    Ready,
    NoChange,
    Committing,
    CommittingOnePhase,
    RollingBack,

    /// <summary>Committed, rolled back, refused or lost: nothing is owed either way.</summary>
    Ended,
}

/// <summary>
/// One Server's branch of an atomic action at this node: Begin, Prepare, Commit, Rollback towards the Server. It is
/// bound to the incarnation that began it (SEM-8); what was promised outlives the session. Where an application works
/// in a database itself, the branch is an <see cref="EnlistedBranch"/>.
/// </summary>
internal class LocalBranch(Lane lane, Coordinator coordinator, string server, BranchId id)
{
    // Before our restart it may have been told the outcome, and have carried it out and forgotten it: then it knows
    // nothing and has kept its promise. Told again, it answers the same (IBranchResource).
    private bool _mayHaveEnded;

    // The Server's record of its vote, or the start in which it was told to decide alone (SEM-24).
    private JournalPosition? _position;

    // Who waits for Begun: nearly always one.
    private Placement? _placing;
    private List<Placement>? _joined;

    /// <summary>What its database's Server needs to end an enlisted branch; null for any other.</summary>
    internal string? Note { get; private protected set; }

    internal string Server { get; } = server;

    internal BranchId Id { get; } = id;

    internal LocalState State { get; private protected set; } = LocalState.Beginning;

    /// <summary>The session and incarnation that began the branch.</summary>
    internal LocalServer? At { get; private protected set; }

    /// <summary>The session in which it was begun; another one has to report what it found of it.</summary>
    internal SessionId? BegunIn { get; private set; }

    /// <summary>Set while it is in doubt and its Server is declared gone: a commit will then be a hazard.</summary>
    internal string? WhyGone { get; set; }

    /// <summary>True while the Server has a vote to give.</summary>
    internal bool VotePending => State == LocalState.Preparing;

    /// <summary>Commit was decided for it, or ordered by hand: nothing else may be ordered any more.</summary>
    internal bool IsToCommit { get; private protected set; }

    /// <summary>True when this branch has nothing more to say about the outcome.</summary>
    internal bool Settled => State is LocalState.Ended or LocalState.NoChange;

    /// <summary>An application enlisted it, prepares it and ends it: nobody asks a Server for a vote.</summary>
    internal virtual bool IsEnlisted => false;

    /// <summary>Its owner has ended it by itself, and not committed: the action can only be rolled back.</summary>
    internal virtual bool GivenUp => false;

    /// <summary>What a report of it is held against (<see cref="ReportTable"/>).</summary>
    internal virtual Situation Situation => State switch
    {
        LocalState.CommittingOnePhase => Situation.Deciding,
        LocalState.Ended when IsToCommit => Situation.Confirmed,
        LocalState.Ended or LocalState.NoChange => Situation.Over,
        _ => Situation.Open,
    };

    /// <summary>What the log keeps of it, once it is ready.</summary>
    internal ServerBranch Record => new(Server, Id, Note) { Prepared = _position };

    private protected Lane Lane => lane;

    private protected Coordinator Coordinator => coordinator;

    private string Label => lane.Servers.LabelOf(Server);

    /// <summary>The branch as a log record left it: ready, or told to commit.</summary>
    internal static LocalBranch Recovered(
        Lane lane, Coordinator coordinator, ServerBranch record, bool commit)
    {
        LocalBranch branch = record.Note is { } note
            ? new EnlistedBranch(lane, coordinator, record.Server, record.Branch, note)
            : new LocalBranch(lane, coordinator, record.Server, record.Branch);
        branch.State = commit ? LocalState.Committing : LocalState.Ready;
        branch.IsToCommit = commit;
        branch._mayHaveEnded = true;
        branch._position = record.Prepared;
        return branch;
    }

    internal void Begin(LocalServer at, Placement placing)
    {
        At = at;
        BegunIn = at.Session;
        _placing = placing;
        Order(new Begin(Server, coordinator.Action, Id));
    }

    /// <summary>It is asked for once more while it is begun: the same answer serves.</summary>
    internal void Join(Placement placing)
    {
        Invariant.Holds(State == LocalState.Beginning, "only a branch that is being begun is waited for");
        (_joined ??= []).Add(placing);
    }

    internal void Prepare()
    {
        Invariant.Holds(State == LocalState.Active, "only an active branch is prepared");
        State = LocalState.Preparing;
        Order(new Prepare(Server, coordinator.Action, Id) { Offer = coordinator.Up?.OfferedCall });
    }

    internal void CommitOnePhase(long after)
    {
        Invariant.Holds(State == LocalState.Active, "only an active branch is committed in one phase");
        State = LocalState.CommittingOnePhase;
        _position = At?.Start;
        Order(new CommitOnePhase(Server, coordinator.Action, Id), after);
    }

    internal void Commit(long after)
    {
        Invariant.Holds(State == LocalState.Ready, "only a ready branch is committed");
        State = LocalState.Committing;
        IsToCommit = true;
        Order(new Commit(Server, coordinator.Action, Id, Note) { Prepared = _position }, after);
        if (WhyGone is { } why)
        {
            State = LocalState.Ended; // the coordinator looks for its end after all orders
            coordinator.Damaged(DamageOf(lane.Self.Node, HazardOf(why)));
        }
    }

    internal void Rollback(long after = 0)
    {
        if (Settled || State == LocalState.RollingBack)
        {
            State = State == LocalState.NoChange ? LocalState.Ended : State;
            return;
        }

        _placing = null;
        _joined = null;
        State = LocalState.RollingBack;
        if (!Order(new RollbackBranch(Server, coordinator.Action, Id, Note), after))
        {
            // It asks when it comes back, and is told then: rollback is presumed.
            State = LocalState.Ended;
        }
    }

    /// <summary>The Server told of damage, which it keeps until it may forget it.</summary>
    internal bool ReportedDamage { get; private set; }

    /// <summary>What the Server keeps of the branch is noted here, and told (SEM-4, SEM-5): it may forget it.</summary>
    internal void ForgetOutcome(long after = 0)
    {
        // A Server that came back meanwhile has another session.
        if (lane.Servers.Find(Server) is { } server)
        {
            lane.Emit(new SendToSession(server.Session, new ForgetBranch(Server, coordinator.Action, Id), after));
        }
    }

    /// <summary>The Server answered.</summary>
    internal virtual void Answered(SessionId from, BranchMessage message)
    {
        if (State == LocalState.Ended)
        {
            lane.Servers.AnsweredLate(from, message);
            return;
        }

        // Nobody else speaks for it, not even while its Server is away.
        if (At is not { } at || at.Session != from)
        {
            return;
        }

        lane.Trace(coordinator.Action, Label, lane.SelfLabel, NameOf(message));
        switch (message, State)
        {
            case (Begun, LocalState.Beginning):
                State = LocalState.Active;
                Placed(new ServerPlace(Server, lane.Self.Node, new BegunAt(Id, at.Incarnation, at.Addresses), null));
                break;
            case (Begun, LocalState.CommittingOnePhase):
                State = LocalState.Active;
                coordinator.AskForVotes();
                break;
            case (Ready ready, LocalState.Preparing):
                _position = ready.Prepared;
                State = LocalState.Ready;
                coordinator.VoteArrived();
                break;
            case (NoChange, LocalState.Preparing):
                State = LocalState.NoChange;
                coordinator.VoteArrived();
                break;
            case (BranchRefused refused, LocalState.Beginning):
                State = LocalState.Ended;
                Placed(new ServerPlace(Server, lane.Self.Node, null, refused.Refusal));
                coordinator.Settled();
                break;
            case (BranchRefused refused, LocalState.Active or LocalState.Preparing):
                State = LocalState.Ended;
                coordinator.Failed(refused.Refusal);
                break;
            case (BranchRefused refused, LocalState.CommittingOnePhase):
                // It gave the branch up before the order reached it, so that nothing was decided there (SEM-5).
                State = LocalState.Ended;
                coordinator.OnePhaseDone(this, Outcome.RolledBack, refused.Refusal);
                break;
            case (Done done, LocalState.Committing or LocalState.RollingBack or LocalState.CommittingOnePhase):
                Finished(done);
                break;
        }
    }

    /// <summary>The session ended. What was not promised is lost (SEM-8); what was, is kept.</summary>
    internal virtual void SessionLost()
    {
        At = null;
        var lost = new Refusal(RefusalCode.ServerLost, $"Server {Server} disconnected before it had prepared.");
        switch (State)
        {
            case LocalState.Beginning:
                State = LocalState.Ended;
                Placed(new ServerPlace(Server, lane.Self.Node, null, lost));
                coordinator.Settled();
                break;
            case LocalState.Active or LocalState.Preparing:
                State = LocalState.Ended;
                coordinator.Failed(lost);
                break;
            case LocalState.RollingBack:
                State = LocalState.Ended;
                coordinator.Settled();
                break;
        }
    }

    /// <summary>The Server is back: repeat what it was told, or bind to it what it promised.</summary>
    internal virtual void ServerBack(LocalServer at)
    {
        if (State is LocalState.Ready or LocalState.Committing or LocalState.CommittingOnePhase)
        {
            At = at;
        }

        if (State == LocalState.Committing)
        {
            Order(new Commit(Server, coordinator.Action, Id) { Prepared = _position }, coordinator.DecidedAt);
        }
    }

    /// <summary>What a Server found of this branch, or null where it has reported, and not named it.</summary>
    internal virtual void Found(FoundState? found, LocalServer at)
    {
        switch (State, found)
        {
            case (LocalState.CommittingOnePhase, FoundState.Committed):
                Finished(new Done(Server, coordinator.Action, Id, DoneOutcome.Committed, ""));
                break;
            case (LocalState.CommittingOnePhase, null) when at.MayHaveLost(_position):
                Finished(new Done(Server, coordinator.Action, Id, DoneOutcome.Hazard,
                    "It was told to commit, and has since lost records of its journal. The outcome is unknown."));
                break;
            case (LocalState.CommittingOnePhase, FoundState.RolledBack or null):
                Finished(new Done(Server, coordinator.Action, Id, DoneOutcome.RolledBack, ""));
                break;
            case (LocalState.Ready, null) when coordinator.Phase == ActionPhase.Preparing:
                // Nothing is decided yet: what it lost is rolled back with all others.
                State = LocalState.Ended;
                coordinator.Failed(new Refusal(RefusalCode.ServerLost,
                    $"Server {Server} had prepared the branch, but has no record of it after a restart."));
                break;
            case (LocalState.Ready, null) when !_mayHaveEnded:
                State = LocalState.Ended;
                coordinator.Damaged(new Damage(lane.Self.Node, Id, DamageKind.Hazard, DamageTaken.Unknown,
                    $"Server {Server} had prepared the branch, but has no record of it after a restart."));
                coordinator.Settled();
                break;
        }
    }

    /// <summary>An operator has declared its Server gone. One that is back meanwhile answers for itself.</summary>
    internal void Gone(string why)
    {
        if (At is not null)
        {
            return;
        }

        if (State is LocalState.Committing or LocalState.CommittingOnePhase)
        {
            Finished(HazardOf(why));
        }
        else if (State == LocalState.Ready && coordinator.IsUndecided)
        {
            coordinator.Failed(new Refusal(RefusalCode.ServerLost, $"Server {Server} is lost: {why}"));
        }
        else if (State == LocalState.Ready)
        {
            WhyGone = why;
        }
    }

    /// <summary>Its Server has decided it alone, and reports damage after a lost connection.</summary>
    internal void FoundDamaged(Done done) => Finished(done);

    /// <summary>The wait for the answer to Rollback is over: presumed. A later one may tell of damage.</summary>
    internal virtual void PresumeRolledBack()
    {
        if (State == LocalState.RollingBack)
        {
            State = LocalState.Ended;
            if (At is { } at)
            {
                lane.Owed.Presumed(at.Session, coordinator.Action, Id);
            }
        }
    }

    /// <summary>This session enlisted it, and works for it.</summary>
    internal virtual bool OwnedBy(SessionId? session) => false;

    /// <summary>Its owner says that the database has prepared it; false when it has nothing to say.</summary>
    internal virtual bool PreparedBy(SessionId session, ApplicationBranch prepared) => false;

    /// <summary>All votes are there: what was enlisted and not prepared changed nothing.</summary>
    internal virtual void OverUnlessPrepared()
    {
    }

    /// <summary>The decision is old, and an owner may not have carried it out.</summary>
    internal virtual void OwnerIsLate()
    {
    }

    internal BranchStatus Status() => new(Id, Label, State.ToString());

    /// <summary>What the status of a branch calls its Server.</summary>
    internal static string LabelOf(string server) => "server " + server;

    /// <summary>The damage that a Server tells of.</summary>
    internal static Damage DamageOf(NodeName node, Done done) => new(
        node,
        done.Branch,
        done.Outcome is DoneOutcome.Hazard or DoneOutcome.HandedOver ? DamageKind.Hazard : DamageKind.Mix,
        done.Outcome switch
        {
            DoneOutcome.Committed => DamageTaken.Committed,
            DoneOutcome.RolledBack => DamageTaken.RolledBack,
            _ => DamageTaken.Unknown,
        },
        $"Server {done.Server}: {done.Text}");

    /// <summary>
    /// The outcome of a one-phase commit that was not rolled back. A mixed one has committed with damage, as in two
    /// phases. After a hazard nobody knows it, because no manager has decided (SEM-5).
    /// </summary>
    internal static Outcome OutcomeOfCommit(Done done) =>
        done.Outcome is DoneOutcome.Committed or DoneOutcome.Mix ? Outcome.Committed : Outcome.InDoubt;

    internal static string NameOf(BranchMessage message) => message switch
    {
        Done done => done.Outcome == DoneOutcome.Committed ? "DoneCommit" : $"Done({done.Outcome})",
        RollbackBranch => "Rollback",
        BranchRefused refused => $"Refused({refused.Refusal.Code})",
        _ => message.GetType().Name,
    };

    private Done HazardOf(string why) =>
        new(Server, coordinator.Action, Id, DoneOutcome.Hazard, $"It has not confirmed its commit, and {why}");

    private void Finished(Done done)
    {
        LocalState was = State;
        State = LocalState.Ended;
        if (was == LocalState.CommittingOnePhase)
        {
            DecidedAlone(done);
            return;
        }

        bool committed = was == LocalState.Committing;
        if (done.Outcome is DoneOutcome.Mix or DoneOutcome.Hazard or DoneOutcome.HandedOver
            || (done.Outcome == DoneOutcome.RolledBack && committed)
            || (done.Outcome == DoneOutcome.Committed && !committed))
        {
            ReportedDamage = true;
            coordinator.Damaged(DamageOf(lane.Self.Node, done));
        }

        coordinator.Settled();
    }

    private void DecidedAlone(Done done)
    {
        if (done.Outcome == DoneOutcome.RolledBack)
        {
            coordinator.OnePhaseDone(this, Outcome.RolledBack,
                new Refusal(RefusalCode.Resource, done.Text.Length > 0 ? done.Text : $"Server {Server} rolled back."));
            return;
        }

        if (done.Outcome != DoneOutcome.Committed)
        {
            ReportedDamage = true;
            coordinator.Damaged(DamageOf(lane.Self.Node, done));
        }

        coordinator.OnePhaseDone(this, OutcomeOfCommit(done), null);
    }

    private void Placed(ServerPlace place)
    {
        (Placement? placing, List<Placement>? joined) = (_placing, _joined);
        (_placing, _joined) = (null, null);
        placing?.Resolve(place);
        joined?.ForEach(j => j.Resolve(place));
    }

    private protected virtual bool Order(BranchMessage order, long after = 0)
    {
        if (At is not { } at)
        {
            return false;
        }

        lane.Emit(new SendToSession(at.Session, order, after));
        lane.Trace(coordinator.Action, lane.SelfLabel, Label, NameOf(order), after);
        return true;
    }
}
