using Ccr.AtomicActions.Contract;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Machine;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// The branch to the superior, at its subordinate; recovery is by C-RECOVER(ready) while the outcome is not known.
/// </summary>
internal sealed class Upward : NodeBranch
{
    private readonly SubordinateMachine _machine;
    private bool _begunAnswered;
    private CallName? _offer;

    internal Upward(
        Lane lane,
        Coordinator coordinator,
        ManagerIdentity superior,
        BranchId id,
        string address,
        SubordinateState state = SubordinateState.I0)
        : base(lane, coordinator, superior.Node, id, address)
    {
        Superior = superior;
        _machine = new SubordinateMachine(state);
    }

    /// <summary>To whom READY was said, or will be (SEM-3).</summary>
    internal ManagerIdentity Superior { get; }

    internal SubordinateState State => _machine.State;

    /// <summary>Why recovery waits, for the operator; empty when there is nothing to say.</summary>
    internal string Note { get; private set; } = "";

    /// <summary>True while the superior's decision is not known to us.</summary>
    internal bool InDoubt => State is SubordinateState.UR or SubordinateState.DU or SubordinateState.UV;

    /// <summary>The association until this branch votes or rolls back, and null afterwards.</summary>
    internal Association? WhileUndecided => State is SubordinateState.UA or SubordinateState.UP ? Association : null;

    internal bool NochangeAllowed => Association?.NochangeOffered ?? false;

    /// <summary>
    /// Set if the root has offered its database, and one Server is all that there is below. Only that Server knows
    /// whether its work is in one database that can accept.
    /// </summary>
    internal CallName? OfferedCall => _offer is not null && Coordinator.Branches.Remotes is []
        && Coordinator.Branches.Locals.Count(branch => !branch.IsEnlisted) == 1 ? _offer : null;

    /// <summary>Set if the root's database decides. No log then has a record, and nothing is presumed.</summary>
    internal CallName? Call { get; private set; }

    private protected override CallQuestion? Question => Call is null ? null : new(CallTopic.Decision, Call);

    private protected override bool IsToRecover => State == SubordinateState.DU && !IsAbandoned;

    private protected override bool IsAsking => State == SubordinateState.UV;

    private protected override bool IsRollingBack => State == SubordinateState.UB;

    internal void Begin(Association association)
    {
        Take(association);
        Apply(SubordinateEvent.BeginRi);
    }

    /// <summary>
    /// C-BEGIN-RC, once, while the branch is active (the superior may have asked to prepare meanwhile).
    /// </summary>
    internal void Begun(IReadOnlyList<ServerPlace> places)
    {
        if (Association is { Peer.IsPartner: true } && Coordinator.Phase == ActionPhase.Active
            && places.FirstOrDefault(place => place.Refused is not null) is { Refused: { } why })
        {
            // A partner cannot be told that a Server is missing, and would commit without it.
            Coordinator.Failed(why);
        }
        else if (State == SubordinateState.UA && !_begunAnswered)
        {
            _begunAnswered = true;
            Apply(SubordinateEvent.BeginRsp, places: places);
        }
    }

    internal void Extended(long reference, ServerPlace place)
    {
        if (State == SubordinateState.UA && Association is { } association)
        {
            association.Send(new ExtendedData(association.Number, reference, place));
        }
    }

    /// <summary>The Server has prepared its only branch under a name that leads to the root's database.</summary>
    internal void AcceptOffer() => Call = OfferedCall;

    /// <summary>C-READY, after log-ready is forced. If the root's database decides, there is no record.</summary>
    internal void Ready(long after)
    {
        After = after;
        if (Call is not null)
        {
            Association?.Send(new DeciderData(Association.Number, DecidedBy.CallerDatabase));
        }

        Apply(SubordinateEvent.ReadyReq);
    }

    internal void NoChange() => Apply(SubordinateEvent.NochangeReqNotRequired);

    /// <summary>We roll back by ourselves: only before READY (ccr-standard.md 3.2).</summary>
    internal void Rollback()
    {
        if (State is SubordinateState.UA or SubordinateState.UP)
        {
            Apply(SubordinateEvent.RollbackReq);
        }
    }

    /// <summary>Everything below has been rolled back.</summary>
    internal void RolledBack()
    {
        if (State is SubordinateState.UI or SubordinateState.I)
        {
            Apply(SubordinateEvent.RollbackRsp);
        }
        else if (State == SubordinateState.UO)
        {
            Apply(SubordinateEvent.OnePhaseRspRolledBack);
        }
    }

    /// <summary>Everything below has confirmed commitment, and that is durable at <paramref name="after"/>.</summary>
    internal void Committed(long after)
    {
        After = after;
        if (State is SubordinateState.UC or SubordinateState.UQ or SubordinateState.UW)
        {
            Apply(SubordinateEvent.CommitRsp);
        }
        else if (State is SubordinateState.UO)
        {
            Apply(SubordinateEvent.OnePhaseRspCommitted);
        }
    }

    /// <summary>Everything below has committed. Returns false if the superior cannot be told so.</summary>
    internal bool TryTellVisible()
    {
        if (State != SubordinateState.UC || Association is not { } association)
        {
            return false;
        }

        association.Send(new VisibleData(association.Number));
        Lane.Trace(Action, Lane.SelfLabel, association.Peer.Label, "visible");
        return true;
    }

    /// <summary>An operator decided: the machine only has to allow it.</summary>
    internal void Heuristic() => Apply(SubordinateEvent.HeuristicReq);

    /// <summary>Ask the superior at once: after a restart.</summary>
    internal void Recover()
    {
        if (IsToRecover)
        {
            Retry(0);
        }
    }

    /// <summary>
    /// A commit record stays until this branch has confirmed it. So a superior that has ended without a live record has
    /// not committed, and each later start would answer "unknown" (SEM-3).
    /// </summary>
    internal void SuperiorFinished(ManagerIdentity last)
    {
        if (IsToRecover && Call is null
            && last.Node == Superior.Node && last.Log == Superior.Log && last.Epoch >= Superior.Epoch)
        {
            Answered(isYes: false);
        }
    }

    /// <summary>C-RECOVER-RI(commit) came on an association of the superior.</summary>
    internal void RecoverCommit(Association association)
    {
        if (State is SubordinateState.UA or SubordinateState.UP or SubordinateState.UR or SubordinateState.UC
            or SubordinateState.UB or SubordinateState.UI or SubordinateState.UN or SubordinateState.UO)
        {
            LoseFirst(association);
        }

        Association? asking = Association;
        bool taken = State is SubordinateState.DU or SubordinateState.UV or SubordinateState.UQ or SubordinateState.UW;
        if (taken && !ReferenceEquals(asking, association))
        {
            Take(association);
            asking?.Break(RefusalCode.Unspecified, "The superior's own C-RECOVER came first.");
        }

        Apply(SubordinateEvent.RecoverRiCommit, association);
    }

    public override void AssociationReady(Association association)
    {
        if (!IsToRecover)
        {
            // The superior's own C-RECOVER came first, and its exchange lives on another association.
            Free(association);
            return;
        }

        Association = association;
        ManagerIdentity peer = association.Peer.Identity;
        if (peer.Log != Superior.Log || peer.Epoch < Superior.Epoch)
        {
            // SEM-3: only the manager that was promised may say "unknown".
            Note = $"Prepared for {Superior}; {peer} answers for that name and is not asked.";
            Free(association);
            RetryLater();
            return;
        }

        Note = "";
        Apply(SubordinateEvent.RecoverUp);
    }

    public override void AssociationFailed(Refusal why)
    {
        Note = why.Text;
        base.AssociationFailed(why);
    }

    public override void Received(Association association, Apdu apdu)
    {
        if (apdu is RecoverRi { State: RecoveryState.Commit })
        {
            RecoverCommit(association);
            return;
        }

        Apply(EventOf(apdu), association, apdu);
    }

    public override void Received(Association association, AssociationMessage data)
    {
        if (data is ExtendData extend && State == SubordinateState.UA)
        {
            Coordinator.Extend(extend);
            return;
        }

        if (data is AskVisibleData && State == SubordinateState.UR)
        {
            Coordinator.AcceptsVisible = true;
            return;
        }

        if (data is DeciderData decider)
        {
            Offered(association, decider.By, decider.Place);
            return;
        }

        if (data is ReplicaData chosen)
        {
            Coordinator.Replicas.Answered(chosen);
            return;
        }

        if (data is ExtendData && State is SubordinateState.UB or SubordinateState.I)
        {
            return; // crossed with our ROLLBACK-RI
        }

        association.Break(RefusalCode.ProtocolError, "Only an active branch is extended.");
    }

    private protected override void ApplyLoss(string reason) => Apply(
        State is SubordinateState.UV or SubordinateState.UQ ? SubordinateEvent.RecoveryLoss : SubordinateEvent.Loss);

    /// <summary>Goes on as if the superior had answered C-RECOVER with "commit", or with "unknown".</summary>
    private protected override void Answered(bool isYes)
    {
        Note = "";
        if (isYes)
        {
            Apply(SubordinateEvent.RecoverRiCommit);
            return;
        }

        Apply(SubordinateEvent.RecoverUp);
        Apply(SubordinateEvent.RecoverRcUnknown, apdu: RecoverRcOf(RecoveryState.Unknown));
    }

    private void Offered(Association association, DecidedBy by, long place)
    {
        if (by == DecidedBy.CallerDatabase && State == SubordinateState.UA)
        {
            _offer = Superior.Node == Action.Owner.Node ? new(Action, Superior.Log.Hash, Lane.Self, place) : null;
        }
        else if (by == DecidedBy.Logs && State == SubordinateState.UR && Call is not null)
        {
            (Call, After) = (null, Coordinator.Records.Ready(this));
            association.Send(new DeciderData(association.Number, DecidedBy.Logs), After);
        }
    }

    private static SubordinateEvent EventOf(Apdu apdu) => apdu switch
    {
        BeginRi => SubordinateEvent.BeginRi,
        PrepareRi => SubordinateEvent.PrepareRi,
        CommitRi => SubordinateEvent.CommitRi,
        RollbackRi => SubordinateEvent.RollbackRi,
        RollbackRc => SubordinateEvent.RollbackRc,
        NochangeRi => SubordinateEvent.NochangeRi,
        NochangeRc => SubordinateEvent.NochangeRc,
        RecoverRc { State: RecoveryState.Commit } => SubordinateEvent.RecoverRcCommit,
        RecoverRc { State: RecoveryState.Unknown } => SubordinateEvent.RecoverRcUnknown,
        RecoverRc { State: RecoveryState.RetryLater } => SubordinateEvent.RecoverRcRetryLater,
        RecoverRc => SubordinateEvent.RecoverRcOther,
        _ => SubordinateEvent.OtherApdu,
    };

    private void Apply(
        SubordinateEvent happening,
        Association? on = null,
        Apdu? apdu = null,
        IReadOnlyList<ServerPlace>? places = null)
    {
        Association? association = on ?? Association;
        Cell<SubordinateState, SubordinateAction> cell = _machine.Apply(happening);
        if (!IsToDo(cell, happening, apdu, association))
        {
            return;
        }

        Send(cell.Action, association, places);
        if (State is SubordinateState.I or SubordinateState.DU or SubordinateState.UW)
        {
            Lane.Deadlines.Clear(this, DeadlineKind.RecoverAnswer);
            Free(association);
        }

        Tell(cell.Action, apdu);
        if (IsToRecover && happening == SubordinateEvent.RecoverRcRetryLater)
        {
            Note = $"The superior said: retry later. Run 'ccrctl show {Action}' at {Node}.";
            RetryLater(answered: true);
        }
    }

    private void Send(SubordinateAction action, Association? on, IReadOnlyList<ServerPlace>? places)
    {
        Apdu? apdu = action switch
        {
            _ when action.HasFlag(SubordinateAction.BeginRc) =>
                new BeginRc { User = UserData.Of(new BegunData(places ?? [])) },
            _ when action.HasFlag(SubordinateAction.ReadyRi) => new ReadyRi(),
            _ when action.HasFlag(SubordinateAction.NochangeRiNotRequired) =>
                new NochangeRi(NochangeConfirmation.NotRequired),
            _ when action.HasFlag(SubordinateAction.NochangeRiResultRequested) =>
                new NochangeRi(NochangeConfirmation.ResultRequested),
            _ when action.HasFlag(SubordinateAction.RollbackRi) => new RollbackRi { User = DataOf(Coordinator.Why) },
            _ when action.HasFlag(SubordinateAction.RollbackRc) => new RollbackRc { User = Report() },
            _ when action.HasFlag(SubordinateAction.CommitRc) => new CommitRc { User = Report() },
            _ when action.HasFlag(SubordinateAction.NochangeRcCommitted) => new NochangeRc(NochangeOutcome.Committed),
            _ when action.HasFlag(SubordinateAction.NochangeRcRolledBack) => new NochangeRc(NochangeOutcome.RolledBack),
            _ when action.HasFlag(SubordinateAction.RecoverRiReady) => RecoverRiOf(RecoveryState.Ready),
            _ when action.HasFlag(SubordinateAction.RecoverRcDone) =>
                RecoverRcOf(RecoveryState.Done) with { User = Report() },
            _ when action.HasFlag(SubordinateAction.RecoverRcRetryLater) => RecoverRcOf(RecoveryState.RetryLater),
            _ => null,
        };
        if (apdu is not null)
        {
            on?.Send(Action, apdu, After);
        }

        if (action.HasFlag(SubordinateAction.RecoverRiReady))
        {
            Lane.Deadlines.Set(this, DeadlineKind.RecoverAnswer, Lane.Options.RecoverAnswerTimeoutMs);
        }
    }

    private void Tell(SubordinateAction action, Apdu? apdu)
    {
        if (action.HasFlag(SubordinateAction.IndPrepare))
        {
            Coordinator.PrepareAsked();
        }
        else if (action.HasFlag(SubordinateAction.IndCommit))
        {
            Lane.Deadlines.Clear(this, DeadlineKind.RecoverRetry);
            Coordinator.CommitOrdered();
        }
        else if (action.HasFlag(SubordinateAction.IndOnePhase))
        {
            Coordinator.OnePhaseAsked();
        }
        else if (action.HasFlag(SubordinateAction.IndRollback))
        {
            Lane.Deadlines.Clear(this, DeadlineKind.RecoverRetry);
            Coordinator.RollbackOrdered(apdu?.User.Profile() is RefusalData data
                ? data.Refusal
                : new Refusal(
                    apdu is null ? RefusalCode.AssociationLost : RefusalCode.Asked,
                    $"Superior {Node} {(apdu is null ? "was lost before we were ready" : "rolled back")}."));
        }
        else if (action.HasFlag(SubordinateAction.CnfRolledBack) || action.HasFlag(SubordinateAction.CnfNochange))
        {
            Coordinator.Settled();
        }
    }

    private UserData Report() => Coordinator.Damages.Count > 0
        ? UserData.Of(new HeuristicReport([.. Coordinator.Damages]))
        : UserData.None;
}
