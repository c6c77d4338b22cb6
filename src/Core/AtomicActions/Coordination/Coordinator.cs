using Ccr.AtomicActions.Contract;
using Ccr.Core.AtomicActions.Coordination;
using Ccr.Protocol.Machine;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// The Transaction Coordinator: one atomic action at one node, or one branch of it where several superiors share
/// the node (SEM-11). It takes the action from phase to phase: it decides at the root, obeys below it, and goes on
/// after a restart. Who takes part, what Clients and the log are told and what was decided by hand are jobs of their
/// own.
/// </summary>
internal sealed class Coordinator : IDeadlineOwner
{
    private static readonly DeadlineKind[] OwnDeadlines =
        [DeadlineKind.Action, DeadlineKind.Begin, DeadlineKind.Vote, DeadlineKind.Rollback, DeadlineKind.Owner];

    private readonly Lane _lane;
    private readonly Invitations _invitations;
    private readonly ActionCompletion _end;
    private bool _decidesForSuperior;
    private bool _preparesWhenBegun;

    /// <param name="lane">The lane.</param>
    /// <param name="action">The action.</param>
    /// <param name="path">The nodes above this one, the root first.</param>
    /// <param name="timeoutMs">How long it may stay open.</param>
    /// <param name="timeUs">When it came here, where the log knows that.</param>
    internal Coordinator(
        Lane lane, AtomicActionId action, IReadOnlyList<NodeName> path, int timeoutMs, long? timeUs = null)
    {
        _lane = lane;
        Action = action;
        TimeoutMs = timeoutMs;
        StartedMs = lane.MomentOf(timeUs);
        PhaseSinceMs = StartedMs;
        Clients = new ActionClients(lane, this);
        ByHand = new HeuristicDecision(lane, this);
        _invitations = new Invitations(lane, this, path);
        Records = new ActionRecords(lane, this);
        _end = new ActionCompletion(lane, this, Records);
    }

    internal AtomicActionId Action { get; }

    /// <summary>The branch to our superior; null at the root.</summary>
    internal Upward? Up { get; private set; }

    /// <summary>The branches below.</summary>
    internal Branches Branches { get; } = new();

    internal ActionClients Clients { get; }

    internal ActionRecords Records { get; }

    /// <summary>False below a node of an earlier release, and below an OSI partner.</summary>
    internal bool RootChoosesReplicas { get; init; } = true;

    internal ReplicaAgreement Replicas => field ??= new ReplicaAgreement(_lane, this);

    /// <summary>What an operator decided while it was in doubt.</summary>
    internal HeuristicDecision ByHand { get; }

    /// <summary>Set at a root whose Client's database decides, or is offered for that.</summary>
    internal OfferedDecision? Offer { get; set; }

    internal ActionPhase Phase
    {
        get;
        set
        {
            field = value;
            PhaseSinceMs = _lane.NowMs;
        }
    } = ActionPhase.Active;

    /// <summary>Since when it is in its phase, by the host's clock: for people.</summary>
    internal long PhaseSinceMs { get; private set; }

    /// <summary>How long the action may stay open, in milliseconds.</summary>
    internal int TimeoutMs { get; }

    /// <summary>When it came here, by the host's clock.</summary>
    internal long StartedMs { get; }

    /// <summary>The log position of the decision that orders below depend on.</summary>
    internal long DecidedAt { get; private set; }

    /// <summary>Its Client or its superior waits only until the commit is visible everywhere (SEM-2).</summary>
    internal bool AcceptsVisible { get; set; }

    /// <inheritdoc cref="ActionCompletion.IsVisible"/>
    internal bool IsVisible => _end.IsVisible;

    /// <summary>Why it is rolled back.</summary>
    internal Refusal? Why { get; private set; }

    /// <summary>Heuristic damage here and below, each counted once (SEM-4).</summary>
    internal IReadOnlyList<Damage> Damages => Records.Damages;

    /// <summary>Ancestors and this node, the root first: for C-BEGIN to those below (SEM-11).</summary>
    internal IReadOnlyList<NodeName> PathBelow => _invitations.PathBelow;

    /// <summary>A Server was asked to take part and has not answered.</summary>
    internal bool IsInviting => _invitations.AreOpen;

    /// <summary>No promise was made and nothing was decided: what is prepared below may still be on its way.</summary>
    internal bool IsUndecided => Phase is ActionPhase.Active or ActionPhase.Preparing;

    internal bool InDoubt => Phase is ActionPhase.Ready or ActionPhase.OnePhase;

    /// <summary>No Client and no superior has anything to do before it ends: whoever is silent holds it up.</summary>
    internal bool AwaitsOthers => InDoubt || Phase == ActionPhase.Committing;

    /// <summary>What a Client is told that asks now, at the root.</summary>
    internal Outcome OutcomeSoFar => Phase switch
    {
        ActionPhase.Committing => Outcome.Committed,
        ActionPhase.RollingBack => Outcome.RolledBack,
        ActionPhase.OnePhase => Outcome.InDoubt,
        _ => Outcome.Active,
    };

    /// <summary>A Client has opened it: this node is its root.</summary>
    internal void Open(SessionId client)
    {
        Clients.Opener = client;
        _lane.Actions.Add(this);
        _lane.Deadlines.Set(this, DeadlineKind.Action, TimeoutMs);
    }

    /// <summary>A superior has begun it here, by C-BEGIN-RI.</summary>
    internal void Begin(Association association, BranchId branch, IReadOnlyList<string> servers, Refusal? why)
    {
        Up = new Upward(_lane, this, association.Peer.Identity, branch, association.Peer.Address);
        _lane.Actions.Add(this);
        Up.Begin(association);
        if (TimeoutMs > 0)
        {
            _lane.Deadlines.Set(this, DeadlineKind.Action, TimeoutMs);
        }

        if (why is not null)
        {
            Up.Begun([.. servers.Select(s => new ServerPlace(s, _lane.Self.Node, null, why))]);
            return;
        }

        Invite(servers, Up.Begun);
    }

    /// <summary>
    /// The log has a promise or a decision of it, and nobody has spoken yet (ccr-standard.md 9, "After a crash").
    /// </summary>
    internal void Adopt(ActionPhase phase, Upward? up)
    {
        Phase = phase;
        PhaseSinceMs = StartedMs;
        Up = up;
        Records.Recovered();
        _lane.Actions.Add(this);
    }

    /// <summary>Everything is known again: start asking.</summary>
    internal void Recover()
    {
        foreach (RemoteBranch branch in Branches.Remotes.Where(b => b.State == SuperiorState.DC).ToArray())
        {
            branch.Recover();
        }

        Up?.Recover();
        Settled();
    }

    /// <summary>Asks Servers to take part; whoever asked for them is answered once.</summary>
    internal void Invite(IReadOnlyList<string> servers, Action<IReadOnlyList<ServerPlace>> answer) =>
        _invitations.Invite(servers, answer);

    /// <summary>The superior adds a Server of this node to the branch.</summary>
    internal void Extend(ExtendData extend)
    {
        if (Phase == ActionPhase.Active)
        {
            Invite([extend.Server], places => Up!.Extended(extend.Reference, places[0]));
        }
    }

    /// <summary>C-PREPARE came; a superior need not wait for C-BEGIN-RC before it (ccr-standard.md 3).</summary>
    internal void PrepareAsked()
    {
        _preparesWhenBegun = IsInviting;
        if (!_preparesWhenBegun)
        {
            StartVoting();
        }
    }

    /// <summary>Servers were to begin while C-PREPARE was there: one that did not is the vote no.</summary>
    internal void Begun(IReadOnlyList<ServerPlace> places)
    {
        if (!_preparesWhenBegun || Phase != ActionPhase.Active)
        {
            return;
        }

        if (places.FirstOrDefault(place => place.Refused is not null) is { Refused: { } why })
        {
            Failed(why);
        }
        else
        {
            PrepareAsked();
        }
    }

    /// <summary>The superior leaves the decision to us (C-NOCHANGE-RI, result requested).</summary>
    internal void OnePhaseAsked()
    {
        _decidesForSuperior = true;
        PrepareAsked();
    }

    /// <summary>The work is over: asks for the votes, or leaves the decision to the one Server that there is.</summary>
    internal void StartVoting()
    {
        _lane.Deadlines.Clear(this, DeadlineKind.Action);
        Phase = ActionPhase.Preparing;
        if (Branches.GivenUp is { } givenUp)
        {
            StartRollback(givenUp);
        }
        else if (Up is null && _lane.Options.OnePhaseLocally && Branches.Alone is { } alone)
        {
            Phase = ActionPhase.OnePhase;
            alone.CommitOnePhase(_lane.Servers.NoteOnePhase(alone.Server));
        }
        else
        {
            AskForVotes();
        }
    }

    /// <summary>Begins the first of two phases, also after a Server has declined to decide alone (SEM-5).</summary>
    internal void AskForVotes()
    {
        Phase = ActionPhase.Preparing;
        _lane.Deadlines.Set(this, DeadlineKind.Vote, _lane.Options.VoteTimeoutMs);
        Branches.Prepare();
        VoteArrived();
    }

    /// <summary>A vote arrived; decides when it was the last.</summary>
    internal void VoteArrived()
    {
        if (Phase == ActionPhase.Preparing && Branches.HaveVoted)
        {
            AllReady();
        }
    }

    /// <summary>An owner has ended its branch by itself: where votes are asked for, that is one against it.</summary>
    internal void GivenUp()
    {
        if (Phase == ActionPhase.Preparing)
        {
            Failed(Branches.GivenUp!);
        }
    }

    /// <summary>A branch cannot commit: before the decision that means rollback.</summary>
    internal void Failed(Refusal why)
    {
        if (IsUndecided)
        {
            StartRollback(why);
        }
        else
        {
            Settled();
        }
    }

    /// <summary>The Client, or an operator, asks for rollback.</summary>
    internal bool RollbackAsked(Refusal why, Refusal? cause)
    {
        if (!(IsUndecided || Offer is { AwaitsClient: true }) || Up is not null)
        {
            return false;
        }

        StartRollback(why, cause);
        return true;
    }

    /// <summary>The Client's session ended: before TransClose that is a rollback, after it nothing (SEM-9).</summary>
    internal void ClientLost()
    {
        SessionId? lost = Clients.Opener;
        Clients.Opener = null;
        Branches.OwnerLost(lost);
        Offer?.Leave();
        if (Phase == ActionPhase.Active && Up is null)
        {
            StartRollback(new Refusal(RefusalCode.Asked, "The Client disconnected before it asked to commit "
                + "(TransClose)."));
        }
    }

    /// <summary>C-COMMIT-RI, or C-RECOVER(commit), came.</summary>
    internal void CommitOrdered()
    {
        _lane.Counters.Recovered += Up!.State == SubordinateState.UQ ? 1 : 0;
        if (ByHand.Taken is not null)
        {
            ByHand.Compare(Decision.Commit);
            Phase = ActionPhase.Committing;
            Settled();
            return;
        }

        // With nodes below, the order is a decision of ours: it is recorded before it is passed on.
        Commit(Branches.Remotes.Any(b => b.IsReady) ? Records.Commit() : 0);
    }

    /// <summary>C-ROLLBACK-RI or C-RECOVER(unknown) came, or the superior was lost before we were ready.</summary>
    internal void RollbackOrdered(Refusal why)
    {
        Why ??= why;
        if (IsUndecided)
        {
            StartRollback(why);
        }
        else if (Phase != ActionPhase.Ready)
        {
            Settled();
        }
        else if (ByHand.Taken is not null)
        {
            ByHand.Compare(Decision.Rollback);
            Phase = ActionPhase.RollingBack;
            Settled();
        }
        else
        {
            _lane.Counters.Recovered += Up!.State == SubordinateState.I ? 1 : 0;
            StartRollback(why);
        }
    }

    /// <summary>The superior is declared gone. A manual decision is final then, and may differ from its own.</summary>
    internal void SuperiorGone(string why)
    {
        if (Phase == ActionPhase.Ready && ByHand.Taken is { } taken && Up!.TryAbandon())
        {
            ByHand.CannotCompare(why);
            Phase = taken == Decision.Commit ? ActionPhase.Committing : ActionPhase.RollingBack;
            Settled();
        }
    }

    /// <summary>An operator decided for it; the record of that is at this position.</summary>
    internal void DecidedByHand(long at) => DecidedAt = at;

    /// <summary>The one Server of a one-phase action has ended it. In doubt means a hazard.</summary>
    internal void OnePhaseDone(LocalBranch branch, Outcome outcome, Refusal? why)
    {
        Phase = outcome == Outcome.RolledBack ? ActionPhase.RollingBack : ActionPhase.Committing;
        Why ??= why;
        _lane.TraceReason(Action, outcome == Outcome.RolledBack ? Why : null);
        _end.DecidedAlone(outcome, branch);
        Retire();
    }

    /// <summary>A remote branch was never begun: it is as if it had not been asked for.</summary>
    internal void NeverBegan(RemoteBranch branch) => Branches.Remove(branch);

    /// <summary>A heuristic report arrived from below, or a Server could not do as it was told.</summary>
    internal void Damaged(Damage damage) => Records.Damaged(damage);

    /// <summary>A branch has nothing more to say: ends the action when it was the last.</summary>
    internal void Settled()
    {
        if (!Branches.AreSettled)
        {
            _end.TellIfVisible();
            return;
        }

        if (Phase == ActionPhase.Committing)
        {
            _end.Committed();
            Retire();
        }
        else if (Phase == ActionPhase.RollingBack && Up?.State != SubordinateState.UB)
        {
            _end.RolledBack();
            Retire();
        }
    }

    public void Reached(DeadlineKind kind)
    {
        switch (kind)
        {
            case DeadlineKind.Action when Phase == ActionPhase.Active:
                TimedOut($"{Action} timed out: it was not committed within {TimeoutMs} ms.");
                break;
            case DeadlineKind.Begin when IsInviting:
                TimedOut($"{_invitations.Slowest()} did not begin within {_lane.Options.BeginTimeoutMs} ms.");
                break;
            case DeadlineKind.Vote when Phase == ActionPhase.Preparing:
                TimedOut($"{Branches.Slowest()} did not answer Prepare within {_lane.Options.VoteTimeoutMs} ms.");
                break;
            case DeadlineKind.Owner when Phase == ActionPhase.Committing:
                Branches.TakeOverEnlisted();
                break;
            case DeadlineKind.Rollback when Phase == ActionPhase.RollingBack:
                Branches.PresumeRolledBack();
                Up?.PresumeRolledBack();
                Settled();
                break;
        }
    }

    private void TimedOut(string text) => Failed(new Refusal(RefusalCode.Timeout, text));

    /// <summary>Nobody below is against it: decides, or promises.</summary>
    private void AllReady()
    {
        _lane.Deadlines.Clear(this, DeadlineKind.Vote);
        Branches.OverUnlessPrepared();
        bool nothingChanged = Branches.NothingChanged;
        if (Offer is not null)
        {
            Offer.Voted();
        }
        else if (Up is null || _decidesForSuperior)
        {
            Commit(nothingChanged ? 0 : Records.Commit());
        }
        else if (nothingChanged && Up.NochangeAllowed && !Branches.Remotes.Any(b => b.State == SuperiorState.SN))
        {
            Up.NoChange();
            Retire();
        }
        else
        {
            Phase = ActionPhase.Ready;
            Up.Ready(Up.Call is null ? Records.Ready(Up) : 0);
        }
    }

    /// <summary>The decision is durable at <paramref name="decided"/>: orders leave behind it.</summary>
    internal void Commit(long decided)
    {
        Phase = ActionPhase.Committing;
        DecidedAt = decided;
        Branches.Commit(decided);
        if (Branches.HaveEnlisted)
        {
            _lane.Deadlines.Set(this, DeadlineKind.Owner, _lane.Options.OwnerTimeoutMs);
        }

        Clients.TellDecided();
        Settled();
    }

    private void StartRollback(Refusal why, Refusal? cause = null)
    {
        Why = why;
        _lane.TraceReason(Action, cause ?? why);
        Phase = ActionPhase.RollingBack;
        _lane.Deadlines.Clear(this, DeadlineKind.Action);
        _lane.Deadlines.Clear(this, DeadlineKind.Vote);
        _lane.Deadlines.Set(this, DeadlineKind.Rollback, _lane.Options.RollbackTimeoutMs);
        _invitations.Abandon(why);
        Up?.Rollback();
        Clients.TellOwner();
        Branches.RollBack(0);
        Settled();
    }

    internal void Retire()
    {
        Phase = ActionPhase.Ended;
        foreach (DeadlineKind kind in OwnDeadlines)
        {
            _lane.Deadlines.Clear(this, kind);
        }

        _lane.Actions.Remove(this);
    }
}
