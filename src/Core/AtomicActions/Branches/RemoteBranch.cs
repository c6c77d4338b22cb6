using Ccr.AtomicActions.Contract;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Machine;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>The branch to one subordinate node, at its superior; recovery is by C-RECOVER(commit).</summary>
internal sealed class RemoteBranch : NodeBranch
{
    private readonly SuperiorMachine _machine;
    private readonly AskedServers _asked;
    private bool _isAskedForVisible;

    // Set while the branch is in doubt and its node is declared gone: a commit will then be a hazard.
    private string? _whyGone;

    internal RemoteBranch(
        Lane lane,
        Coordinator coordinator,
        NodeName node,
        BranchId id,
        SuperiorState state = SuperiorState.I0,
        string address = "")
        : base(lane, coordinator, node, id, address)
    {
        _machine = new SuperiorMachine(state);
        _asked = new AskedServers(node, id);
        IsReady = state is SuperiorState.DR or SuperiorState.DC;
    }

    internal SuperiorState State => _machine.State;

    /// <summary>READY came, and no decision was carried out since.</summary>
    internal bool IsReady { get; private set; }

    internal bool VotePending => State is SuperiorState.SP or SuperiorState.SA;

    /// <summary>True when nothing is owed either way. A waiting no-change subordinate is told and ends.</summary>
    internal bool Settled => State is SuperiorState.I or SuperiorState.SN || IsAbandoned;

    /// <summary>The subordinate has said that it has committed. Its confirmation may still be missing.</summary>
    internal bool IsVisible { get; private set; }

    /// <summary>One more Server may be added to this branch.</summary>
    internal bool CanExtend => State is SuperiorState.I0 or SuperiorState.SA;

    /// <summary>The subordinate may let the database of this root's Client decide.</summary>
    internal bool TakesOffer =>
        State == SuperiorState.SA && Association is { Peer.DecidesCalls: true } && SlotNames.IsShared(Node);

    /// <summary>A service without a record would answer C-RECOVER with "done" while its branch is prepared.</summary>
    private protected override CallQuestion? Question =>
        Coordinator.Offer is { MayBePrepared: true, Call: var call } ? new(CallTopic.End, call) : null;

    private protected override bool IsToRecover => State == SuperiorState.DC && !IsAbandoned;

    private protected override bool IsAsking => State == SuperiorState.SV;

    private protected override bool IsRollingBack => State == SuperiorState.SB;

    /// <summary>Adds a Server: with C-BEGIN when that has not gone yet, by extend otherwise.</summary>
    internal void Add(Placement placement)
    {
        if (State == SuperiorState.I0)
        {
            _asked.AddToBegin(placement);
        }
        else
        {
            Association!.Send(new ExtendData(Association.Number, _asked.Extend(placement), placement.Server));
        }
    }

    /// <summary>Wants an association, and sends C-BEGIN on it.</summary>
    internal void Begin()
    {
        Lane.Deadlines.Set(this, DeadlineKind.Begin, Lane.Options.BeginTimeoutMs);
        Acquire();
    }

    internal void Prepare()
    {
        if (State == SuperiorState.SA)
        {
            Apply(SuperiorEvent.PrepareReq);
        }
    }

    internal void Send(DecidedBy by, long place) => Association?.Send(new DeciderData(Association.Number, by, place));

    /// <summary>The decision is commit, durable at <paramref name="after"/>.</summary>
    internal void Commit(long after)
    {
        After = after;
        if (Coordinator.AcceptsVisible && State == SuperiorState.SR && Association is { Peer.ReportsVisible: true })
        {
            _isAskedForVisible = true;
            Association.Send(new AskVisibleData(Association.Number), after);
        }

        Apply(SuperiorEvent.CommitReq);
        if (State == SuperiorState.DC && !(_whyGone is { } why && TryEndAsHazard(why)))
        {
            Retry(0);
        }
    }

    /// <summary>An operator has declared its node gone.</summary>
    internal void Gone(string why)
    {
        if (State == SuperiorState.DR && Coordinator.IsUndecided)
        {
            Coordinator.Failed(new Refusal(RefusalCode.NodeUnreachable, $"Node {Node} is lost: {why}"));
        }
        else if (State == SuperiorState.DR)
        {
            _whyGone = why;
        }
        else if (TryEndAsHazard(why))
        {
            Coordinator.Settled();
        }
    }

    /// <summary>Rolled back; by hand, that leaves only after the record at <paramref name="after"/>.</summary>
    internal void Rollback(long after = 0)
    {
        IsReady = false;
        After = after;
        if (State is SuperiorState.I0)
        {
            NeverBegan(new Refusal(RefusalCode.Asked, "The transaction is rolled back."));
        }
        else if (State is SuperiorState.SA or SuperiorState.SP or SuperiorState.SR or SuperiorState.SN
            or SuperiorState.DR)
        {
            Apply(SuperiorEvent.RollbackReq);
        }
        else if (State == SuperiorState.SI)
        {
            Apply(SuperiorEvent.RollbackRsp);
        }
    }

    /// <summary>After a restart: ask the subordinate at once.</summary>
    internal void Recover() => Retry(0);

    /// <summary>The subordinate asks: C-RECOVER-RI(ready), on an association of either side.</summary>
    internal void RecoverReady(Association association)
    {
        _whyGone = null;
        if (State is not (SuperiorState.I or SuperiorState.DR or SuperiorState.DC or SuperiorState.SV
            or SuperiorState.I0))
        {
            LoseFirst(association);
        }

        if (State == SuperiorState.DC)
        {
            Lane.Deadlines.Clear(this, DeadlineKind.RecoverRetry);
            Lane.Associations.Forgo(Node, this);
            Take(association);
        }

        if (State != SuperiorState.SV)
        {
            Apply(SuperiorEvent.RecoverRiReady, association);
        }
    }

    public override void AssociationReady(Association association)
    {
        if (State is not (SuperiorState.I0 or SuperiorState.DC))
        {
            // The subordinate's own C-RECOVER came first, and its exchange lives on another association.
            Free(association);
            return;
        }

        Association = association;
        Apply(State == SuperiorState.I0 ? SuperiorEvent.BeginReq : SuperiorEvent.RecoverUp);
    }

    public override void AssociationFailed(Refusal why)
    {
        if (State == SuperiorState.I0)
        {
            NeverBegan(why);
        }

        base.AssociationFailed(why);
    }

    public override void Received(Association association, Apdu apdu)
    {
        if (apdu is RecoverRi { State: RecoveryState.Ready })
        {
            RecoverReady(association);
            return;
        }

        if (apdu is BeginRc || (_asked.IsBeginOpen && apdu is ReadyRi or NochangeRi))
        {
            Lane.Deadlines.Clear(this, DeadlineKind.Begin);
            _asked.Begun(apdu);
        }

        if (apdu.User.Profile() is HeuristicReport report)
        {
            foreach (Damage damage in report.Damages)
            {
                Coordinator.Damaged(damage);
            }
        }

        Apply(EventOf(apdu), association, apdu);
    }

    public override void Received(Association association, AssociationMessage data)
    {
        if (data is VisibleData && _isAskedForVisible)
        {
            IsVisible = true;
            Coordinator.Settled();
        }
        else if (data is DeciderData decider && Coordinator.Offer is { } offer)
        {
            offer.Answered(decider.By, association.Peer);
        }
        else if (data is ReplicaData proposal)
        {
            Coordinator.Replicas.Proposed(this, association, proposal);
        }
        else if (data is not ExtendedData extended || !_asked.Extended(extended))
        {
            association.Break(RefusalCode.ProtocolError, "Only what was asked for can be extended.");
        }
    }

    public override void Reached(DeadlineKind kind)
    {
        if (kind != DeadlineKind.Begin)
        {
            base.Reached(kind);
        }
        else if (State == SuperiorState.I0)
        {
            Lane.Associations.Forgo(Node, this);
            NeverBegan(new Refusal(RefusalCode.NodeUnreachable,
                $"Node {Node} did not accept an association within {Lane.Options.BeginTimeoutMs} ms."));
        }
        else if (_asked.IsBeginOpen && State == SuperiorState.SA)
        {
            Coordinator.Failed(new Refusal(RefusalCode.Timeout,
                $"Node {Node} did not begin its branch within {Lane.Options.BeginTimeoutMs} ms."));
        }
    }

    internal BranchStatus Status() => new(Id, WirePhrases.NodeLabel + Node.Value, State.ToString());

    private protected override void ApplyLoss(string reason)
    {
        Apply(IsAsking ? SuperiorEvent.RecoveryLoss : SuperiorEvent.Loss, reason: reason);
        Coordinator.Offer?.AssociationLost();
    }

    /// <summary>Once the branch has ended, C-RECOVER fetches the report of any damage.</summary>
    private protected override void Answered(bool isYes)
    {
        if (isYes)
        {
            Coordinator.Offer!.MayBePrepared = false;
            RetryNow();
        }
        else
        {
            RetryLater(answered: true);
        }
    }

    private static SuperiorEvent EventOf(Apdu apdu) => apdu switch
    {
        BeginRc => SuperiorEvent.BeginRc,
        ReadyRi => SuperiorEvent.ReadyRi,
        RollbackRi => SuperiorEvent.RollbackRi,
        RollbackRc => SuperiorEvent.RollbackRc,
        CommitRc => SuperiorEvent.CommitRc,
        NochangeRi { Confirmation: NochangeConfirmation.NotRequired } => SuperiorEvent.NochangeRiNotRequired,
        NochangeRi => SuperiorEvent.NochangeRiResultRequested,
        NochangeRc { Outcome: NochangeOutcome.Committed } => SuperiorEvent.NochangeRcCommitted,
        NochangeRc { Outcome: NochangeOutcome.RolledBack } => SuperiorEvent.NochangeRcRolledBack,
        NochangeRc => SuperiorEvent.NochangeRcOther,
        RecoverRc { State: RecoveryState.Done } => SuperiorEvent.RecoverRcDone,
        RecoverRc { State: RecoveryState.RetryLater } => SuperiorEvent.RecoverRcRetryLater,
        RecoverRc => SuperiorEvent.RecoverRcOther,
        _ => SuperiorEvent.OtherApdu,
    };

    private void Apply(SuperiorEvent happening, Association? on = null, Apdu? apdu = null, string reason = "")
    {
        Association? association = on ?? Association;
        Cell<SuperiorState, SuperiorAction> cell = _machine.Apply(happening);
        if (!IsToDo(cell, happening, apdu, association))
        {
            return;
        }

        Send(cell.Action, association);
        if (State is SuperiorState.I or SuperiorState.DC or SuperiorState.DR)
        {
            Lane.Deadlines.Clear(this, DeadlineKind.RecoverAnswer);
            Free(association);
        }

        Tell(cell.Action, apdu, reason);
    }

    private void Send(SuperiorAction action, Association? on)
    {
        Apdu? apdu = action switch
        {
            _ when action.HasFlag(SuperiorAction.BeginRi) => Begins(),
            _ when action.HasFlag(SuperiorAction.PrepareRi) => new PrepareRi(),
            _ when action.HasFlag(SuperiorAction.CommitRi) => new CommitRi(),
            _ when action.HasFlag(SuperiorAction.RollbackRi) => new RollbackRi { User = DataOf(Coordinator.Why) },
            _ when action.HasFlag(SuperiorAction.RollbackRc) => new RollbackRc(),
            _ when action.HasFlag(SuperiorAction.NochangeRi) => new NochangeRi(NochangeConfirmation.ResultRequested),
            _ when action.HasFlag(SuperiorAction.NochangeRcCommitted) => new NochangeRc(NochangeOutcome.Committed),
            _ when action.HasFlag(SuperiorAction.NochangeRcRolledBack) => new NochangeRc(NochangeOutcome.RolledBack),
            _ when action.HasFlag(SuperiorAction.RecoverRiCommit) => RecoverRiOf(RecoveryState.Commit),
            _ when action.HasFlag(SuperiorAction.RecoverRcUnknown) => RecoverRcOf(RecoveryState.Unknown),
            _ when action.HasFlag(SuperiorAction.RecoverRcRetryLater) => RecoverRcOf(RecoveryState.RetryLater),
            _ => null,
        };
        if (apdu is not null)
        {
            on!.Send(Action, apdu, After);
        }

        if (action.HasFlag(SuperiorAction.RecoverRiCommit))
        {
            Lane.Deadlines.Set(this, DeadlineKind.RecoverAnswer, Lane.Options.RecoverAnswerTimeoutMs);
        }
    }

    private void Tell(SuperiorAction action, Apdu? apdu, string reason)
    {
        if (action.HasFlag(SuperiorAction.IndReady))
        {
            IsReady = true;
            Coordinator.VoteArrived();
        }
        else if (action.HasFlag(SuperiorAction.IndNochange))
        {
            Coordinator.VoteArrived();
        }
        else if (action.HasFlag(SuperiorAction.IndRolledBack))
        {
            Refusal why = apdu is null
                ? new Refusal(RefusalCode.AssociationLost, $"Node {Node}: {Printable.Clause(reason)}.")
                : apdu.User.Profile() is RefusalData data ? data.Refusal
                : new Refusal(RefusalCode.Unspecified, $"Node {Node} rolled back and gave no reason: see its log.");
            _asked.Refuse(why);
            Coordinator.Failed(why);
        }
        else if (action.HasFlag(SuperiorAction.CnfCommitted) || action.HasFlag(SuperiorAction.CnfRolledBack))
        {
            Lane.Deadlines.Clear(this, DeadlineKind.RecoverRetry);
            Coordinator.Settled();
        }
        else if (IsToRecover && action == SuperiorAction.None && !WaitsToRetry)
        {
            // After a loss this is one wait more than the subordinate's: it asks first, and the two do not cross.
            RetryLater(answered: true);
        }
    }

    private bool TryEndAsHazard(string why)
    {
        if (!TryAbandon())
        {
            return false;
        }

        Coordinator.Damaged(new Damage(
            Node, Id, DamageKind.Hazard, DamageTaken.Unknown,
            $"Node {Node} has not confirmed its commit, and {why}"));
        return true;
    }

    private BeginRi Begins()
    {
        var data = new BeginData(Coordinator.PathBelow, _asked.WithBegin, Coordinator.TimeoutMs)
        {
            ChoosesReplicas = Coordinator.RootChoosesReplicas,
        };
        AeTitle owner = Action.Owner;
        PartyName party = owner.Equals(Lane.SelfTitle) ? PartyName.Sender : PartyName.Of(owner);
        return new BeginRi(party, Action.Suffix, Id.Suffix) { User = UserData.Of(data) };
    }

    private void NeverBegan(Refusal why)
    {
        _machine.Apply(SuperiorEvent.RollbackReq);
        Lane.Deadlines.Clear(this, DeadlineKind.Begin);
        Coordinator.NeverBegan(this);
        _asked.Refuse(why);
        Coordinator.Settled();
    }
}
