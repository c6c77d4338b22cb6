using Ccr.CcrManager.Lanes;
using Ccr.Osi;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <summary>
/// An association on which the peer starts branches and recovery. OSI knows no lanes, so each C-BEGIN and C-RECOVER
/// selects the lane of its transaction. A lane learns of the association when it is first selected.
/// </summary>
internal sealed class IncomingAssociation(AssociationGroup group, OsiConnection connection, InitializeRi initialize)
    : BranchAssociation(group, connection, group.NextNumber())
{
    private readonly HashSet<LaneHost> _lanes = [];
    private LaneHost? _current;

    public override LaneHost? Lane => _current;

    public override void OnEnded(OsiEnd end)
    {
        Group.Remove(this);
        foreach (LaneHost lane in _lanes)
        {
            Notify(lane, new Abort(Number, end.Why));
        }
    }

    public override void OnTick(long now)
    {
        if (Association.IsInitiator)
        {
            Association.Release(); // opened here, and no lane reuses it after the partner's recovery
        }
    }

    protected override AssociationMessage? Translate(OsiEvent received)
    {
        if (received is ApduReceived { IsFirst: true, Apdu: var apdu })
        {
            // The lane depends on the suffix alone, so any owner will do.
            Suffix suffix = apdu is BeginRi begin ? begin.ActionSuffix : ((RecoverRi)apdu).ActionSuffix;
            _current = Group.Network.Lanes.Of(new AtomicActionId(Group.Network.Title.Whole!, suffix));
            if (_lanes.Add(_current))
            {
                Notify(_current, new Associate(Number, initialize));
            }

            if (apdu is BeginRi && Group.Partner is { } partner)
            {
                if (!partner.BeginsServers)
                {
                    Group.Network.LogEmptyBranch(partner);
                }

                return new Data(Number, apdu with { User = partner.BeginData });
            }
        }

        return base.Translate(received);
    }

    protected override void Transmit(AssociationMessage message, long logPosition)
    {
        base.Transmit(message, logPosition);
        if (message is Data { Apdu: RollbackRi rollback } && Group.Partner is { } partner
            && rollback.User.Profile() is RefusalData data)
        {
            Group.Network.LogRollback(partner, data.Refusal);
        }
    }
}
