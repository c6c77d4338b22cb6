using Ccr.AtomicActions.Contract;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Machine;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// A branch between two nodes, at one of its ends: the association under it, and the way to another one when that is
/// lost. Which APDU goes when is said by the table of a protocol machine, and each end has its own.
/// </summary>
internal abstract class NodeBranch : IAssociationUser, IDeadlineOwner
{
    private readonly RecoveryBackoff _backoff;

    private protected NodeBranch(Lane lane, Coordinator coordinator, NodeName node, BranchId id, string address)
    {
        Lane = lane;
        Coordinator = coordinator;
        Node = node;
        Id = id;
        Address = address;
        _backoff = new RecoveryBackoff(coordinator.Action, lane.Options);
    }

    /// <summary>The node at the other end.</summary>
    internal NodeName Node { get; }

    internal BranchId Id { get; }

    /// <summary>Where the other node was met last: for the log, and for the next association (SEM-7).</summary>
    /// <remarks>
    /// Suppose osaka has said READY, and moves to another port before tokyo has decided. It asks from there, and is
    /// told "retry later". When tokyo decides, its log-commit names the new port: after a restart it has no other.
    /// </remarks>
    internal string Address { get; private set; }

    /// <summary>It waits between two tries of recovery.</summary>
    internal bool WaitsToRetry => IsToRecover && Lane.Deadlines.IsSet(this, DeadlineKind.RecoverRetry);

    /// <summary>The other node was declared gone, and recovery has ended without it.</summary>
    internal bool IsAbandoned { get; private set; }

    private protected Lane Lane { get; }

    private protected Coordinator Coordinator { get; }

    private protected AtomicActionId Action => Coordinator.Action;

    internal LinkId? Link => Association?.Peer.Link;

    /// <summary>What carries the branch now, or its recovery.</summary>
    private protected Association? Association
    {
        get;
        set
        {
            field = value;
            Met(value);
        }
    }

    /// <summary>The position of the log that APDUs from now on wait for.</summary>
    private protected long After { get; set; }

    /// <summary>The outcome has still to pass, and no association is there to carry it.</summary>
    private protected abstract bool IsToRecover { get; }

    /// <summary>C-RECOVER-RI was sent, and no answer has come.</summary>
    private protected abstract bool IsAsking { get; }

    /// <summary>C-ROLLBACK-RI was sent, and no answer has come.</summary>
    private protected abstract bool IsRollingBack { get; }

    /// <summary>What recovery asks the other application instead of C-RECOVER, or null (ADR 0051).</summary>
    private protected abstract CallQuestion? Question { get; }

    /// <summary>The other node has not answered our ROLLBACK in time: it is presumed.</summary>
    internal void PresumeRolledBack()
    {
        if (IsRollingBack)
        {
            Association?.Break(RefusalCode.Timeout, "C-ROLLBACK was not answered in time.");
        }
    }

    /// <summary>Ends the wait for the next try: there is a reason to think that one helps now.</summary>
    internal void RetryNow()
    {
        if (WaitsToRetry)
        {
            _backoff.Reset();
            Lane.Deadlines.Clear(this, DeadlineKind.RecoverRetry);
            TryToRecover();
        }
    }

    /// <summary>Ends the association, so that both ends go on as after its loss.</summary>
    internal void Disconnect(string why) => Association?.Break(RefusalCode.Asked, why);

    /// <summary>Takes a replica's answer, if the branch still has that question.</summary>
    internal void Answered(CallQuestion question, CallAnswer answer)
    {
        if (!IsToRecover || question != Question)
        {
            return;
        }

        if (answer.Result == CallResult.Unknown)
        {
            AssociationFailed(new Refusal(RefusalCode.NodeUnreachable, answer.WhyUnknown));
        }
        else
        {
            Answered(answer.Result == CallResult.Yes);
        }
    }

    /// <summary>Ends recovery for good. False if the other node is in reach, or is not waited for.</summary>
    internal bool TryAbandon()
    {
        if (!IsToRecover)
        {
            return false;
        }

        IsAbandoned = true;
        Lane.Deadlines.Clear(this, DeadlineKind.RecoverRetry);
        Lane.Associations.Forgo(Node, this);
        return true;
    }

    public bool IsForAnother(Association association, Apdu apdu)
    {
        return apdu switch
        {
            RecoverRi ri => !Names(ri.Owner, ri.ActionSuffix, ri.Initiator, ri.BranchSuffix),
            RecoverRc rc => !Names(rc.Owner, rc.ActionSuffix, rc.Initiator, rc.BranchSuffix),
            _ => false,
        };

        bool Names(PartyName owner, Suffix action, PartyName initiator, Suffix branch) =>
            action.Equals(Action.Suffix) && Is(owner, Action.Owner)
            && branch.Equals(Id.Suffix) && Is(initiator, Id.Initiator);

        bool Is(PartyName name, AeTitle title) => name.Resolve(association.PeerTitle, Lane.SelfTitle).Equals(title);
    }

    public abstract void AssociationReady(Association association);

    public virtual void AssociationFailed(Refusal why)
    {
        if (IsToRecover)
        {
            RetryLater();
        }
    }

    public abstract void Received(Association association, Apdu apdu);

    public abstract void Received(Association association, AssociationMessage data);

    public void Lost(Association association, string reason)
    {
        if (!ReferenceEquals(association, Association))
        {
            return;
        }

        Association = null;
        Lane.Trace(Action, Lane.SelfLabel, WirePhrases.ManagerLabel + Node.Value, "association lost");
        ApplyLoss(reason);
        if (IsToRecover)
        {
            RetryLater();
        }
    }

    public virtual void Reached(DeadlineKind kind)
    {
        if (kind == DeadlineKind.RecoverRetry && IsToRecover)
        {
            TryToRecover();
        }
        else if (kind == DeadlineKind.RecoverAnswer && IsAsking)
        {
            Association?.Break(RefusalCode.Timeout, "C-RECOVER was not answered in time.");
        }
    }

    /// <summary>The association of the branch, or of its recovery, is gone: the machine is told.</summary>
    private protected abstract void ApplyLoss(string reason);

    /// <summary>Takes the answer to <see cref="Question"/>.</summary>
    private protected abstract void Answered(bool isYes);

    private protected void Acquire() => Lane.Associations.Acquire(Node, Action, this, Address);

    private protected void Take(Association association)
    {
        Association = association;
        association.User = this;
    }

    /// <summary>The branch needs this association no more.</summary>
    private protected void Free(Association? association)
    {
        if (ReferenceEquals(association, Association))
        {
            Association = null;
        }

        Met(association);
        if (ReferenceEquals(association?.User, this))
        {
            association.Release();
        }
    }

    /// <summary>
    /// A RECOVER for a branch that looks alive proves that the other node saw a failure (ccr-standard.md 7): so the
    /// loss comes first, here too.
    /// </summary>
    /// <remarks>
    /// Suppose a router between them dropped the connection, and told osaka alone. osaka has lost the branch's
    /// association and asks on another one, while tokyo still waits for news on the first. What tokyo would answer from
    /// there is wrong: it has to lose the association as well, and answer as one that did.
    /// </remarks>
    private protected void LoseFirst(Association arrived)
    {
        if (Association is not { } old)
        {
            return;
        }

        if (!ReferenceEquals(old, arrived))
        {
            old.Break(RefusalCode.AssociationLost, $"{Node} began recovery.");
            return;
        }

        Association = null;
        arrived.User = null;
        ApplyLoss($"{Node} began recovery");
    }

    /// <summary>Tries to reach the other node in so many milliseconds.</summary>
    private protected void Retry(long delayMs) => Lane.Deadlines.Set(this, DeadlineKind.RecoverRetry, delayMs);

    /// <summary>Tries again after the next wait, which is longer than the last.</summary>
    /// <param name="answered">The other node is there, and cannot say yet.</param>
    private protected void RetryLater(bool answered = false) => Retry(_backoff.NextMs(answered));

    /// <summary>Whether the machine's cell is to be carried out. A peer that broke the protocol is told.</summary>
    private protected bool IsToDo<TState, TEvent, TAction>(
        Cell<TState, TAction> cell, TEvent happening, Apdu? apdu, Association? association)
        where TState : struct, Enum
        where TEvent : struct, Enum
        where TAction : struct, Enum
    {
        switch (cell.Verdict)
        {
            case Verdict.Impossible:
                throw new InvariantException(
                    $"{happening} in {cell.Next}, at the {typeof(TState).Name} of {Action} {Id}");
            case Verdict.ProtocolError:
                string name = apdu is null ? happening.ToString() : ApduNames.Of(apdu);
                association!.Break(RefusalCode.ProtocolError, $"{name} cannot come in {cell.Next} ({cell.Clause}).");
                return false;
            default:
                return cell.Verdict == Verdict.Do;
        }
    }

    private protected RecoverRi RecoverRiOf(RecoveryState state) =>
        new(PartyName.Of(Action.Owner), Action.Suffix, PartyName.Of(Id.Initiator), Id.Suffix, state);

    private protected RecoverRc RecoverRcOf(RecoveryState state) =>
        new(PartyName.Of(Action.Owner), Action.Suffix, PartyName.Of(Id.Initiator), Id.Suffix, state);

    private protected static UserData DataOf(Refusal? why) =>
        why is null ? UserData.None : UserData.Of(new RefusalData(why));

    private void TryToRecover()
    {
        if (Question is not { } question)
        {
            Acquire();
            return;
        }

        Lane.Emit(new SendToNode(Node, new CallRequest(0, question), 0));
        Lane.Trace(Action, Lane.SelfLabel, WirePhrases.ManagerLabel + Node.Value, $"Ask{question.Topic}");
        Retry(Lane.Options.RecoverAnswerTimeoutMs);
    }

    private void Met(Association? association) =>
        Address = association is { Peer.Address: { Length: > 0 } address } ? address : Address;
}
