using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.Osi;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <summary>An association that a lane of this node has opened, and reuses until it is idle for too long.</summary>
internal sealed class OutgoingAssociation(AssociationGroup group, OsiConnection connection, long number)
    : BranchAssociation(group, connection, number)
{
    /// <summary>C-BEGIN-RC is optional. The work starts without it if a partner stays silent for this long.</summary>
    private const int BeginConfirmationMs = 500;

    private bool _isAccepted, _wasUsed = true, _isReleaseRequested, _awaitsBeginConfirmation;
    private long _usedAt;
    private Suffix _branch;

    /// <summary>The lane is a part of the number (asn1/CCR-Link.asn1).</summary>
    public override LaneHost Lane => Group.Network.Lanes[(int)((Number >> 8) & 0xFF)];

    public override void OnEnded(OsiEnd end)
    {
        Group.Remove(this);
        if (!_isAccepted && Group.Partner is { } partner)
        {
            partner.RecordCall(end.Why.Text);
        }

        Notify(Lane, _isAccepted
            ? new Abort(Number, end.Why)
            : new Rejected(Number, end.Why with { Text = $"Cannot associate with {this}. {end.Why.Text}" }));
    }

    public override void OnTick(long now)
    {
        (_usedAt, _wasUsed) = (_wasUsed ? now : _usedAt, false);
        double unusedMs = Group.Network.Time.GetElapsedTime(_usedAt, now).TotalMilliseconds;
        if (_awaitsBeginConfirmation && unusedMs >= BeginConfirmationMs)
        {
            _awaitsBeginConfirmation = false;
            Notify(Lane, new Data(Number, new BeginRc()));
        }

        // The lane decides when to release, because it may be giving this association to a branch right now.
        if (_isAccepted && !_isReleaseRequested
            && (Association.IsLowOnSerials || (Association.IsIdle && unusedMs >= Group.Network.Options.OsiIdleMs)))
        {
            _isReleaseRequested = true;
            Lane.Enqueue(new ReleaseRequested(Group.Link.Id, Number));
        }
    }

    protected override AssociationMessage? Translate(OsiEvent received)
    {
        _awaitsBeginConfirmation = false;
        switch (received)
        {
            case AssociateAccepted accepted:
                _isAccepted = true;
                Group.Partner?.RecordCall(failure: null);
                return new Associated(Number, accepted.Initialize!);
            case ApduReceived { IsFirst: true }:
                HandOver(received);
                return null;
            default:
                return base.Translate(received);
        }
    }

    protected override void Transmit(AssociationMessage message, long logPosition)
    {
        _wasUsed = true;
        switch (message)
        {
            case Abort { Refusal.Code: RefusalCode.Asked } when Association.IsIdle:
                Association.Release();
                return;
            case ExtendData extend when Group.Partner is { } partner: // all Servers of a partner share that one branch
                BegunAt begun = new(new BranchId(Group.Network.Title.Whole!, _branch), 0, []);
                ServerPlace place = new(extend.Server, partner.Identity.Node, begun, null);
                Notify(Lane, new ExtendedData(Number, extend.Reference, place));
                return;
            case Data data when Group.Partner is not null:
                _awaitsBeginConfirmation = data.Apdu is BeginRi;
                _branch = (data.Apdu as BeginRi)?.BranchSuffix ?? _branch;
                break;
        }

        base.Transmit(message, logPosition);
    }

    /// <summary>A partner may start recovery on any idle association, for a transaction of any lane.</summary>
    private void HandOver(OsiEvent recover)
    {
        if (Group.Partner?.Incoming is not { } incoming
            || incoming.Add(new IncomingAssociation(incoming, Connection, new InitializeRi())) is not null)
        {
            Association.Fail("The peer cannot start recovery on this association.");
            return;
        }

        Group.Remove(this);
        Notify(Lane, new Abort(Number, new Refusal(RefusalCode.AssociationLost, $"{this} began recovery")));
        Connection.User!.OnEvent(recover, 0);
    }
}
