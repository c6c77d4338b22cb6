using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.Osi;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.CcrManager.Links;

/// <summary>
/// Translates between the core's messages and one OSI association for branches. The connection's lock guards all state.
/// </summary>
internal abstract class BranchAssociation(AssociationGroup group, OsiConnection connection, long number) : IOsiUser
{
    public OsiConnection Connection => connection;

    /// <summary>The association's number in the core.</summary>
    public long Number => number;

    /// <summary>The lane of the association's current or last branch, if any.</summary>
    public abstract LaneHost? Lane { get; }

    protected AssociationGroup Group => group;

    protected OsiAssociation Association => connection.Association;

    /// <inheritdoc cref="ILinkConnection.SendFromLane"/>
    public FramedConnection? Send(AssociationMessage message, long logPosition)
    {
        using (connection.Enter())
        {
            if (connection.User == this)
            {
                Transmit(message, logPosition);
            }
        }

        return connection.Socket;
    }

    public void OnEvent(OsiEvent received, int bytes)
    {
        if (received is MessageReceived { Message: Reached reached })
        {
            group.Network.Table.HasReached(group.Link, reached.Position); // this may wait for the disk, so no lock
            return;
        }

        using (connection.Enter())
        {
            if (Translate(received) is { } message)
            {
                connection.Socket!.PauseUntil(group.Link.Inflow.Take(bytes));
                Lane!.Enqueue(new LinkReceived(group.Link.Id, message), group.Link.Inflow, bytes);
            }
        }
    }

    public abstract void OnEnded(OsiEnd end);

    public virtual void OnTick(long now)
    {
    }

    public override string ToString() => group.Link.Peer!.Node.Value;

    /// <summary>The message for <see cref="Lane"/>, or null.</summary>
    protected virtual AssociationMessage? Translate(OsiEvent received)
    {
        switch (received)
        {
            case ApduReceived data:
                return new Data(number, data.Apdu);
            case MessageReceived { Message: AssociationMessage data and (ExtendData or ExtendedData or ReplicaData) }
                when Lane is not null:
                return data with { Association = number };
            default:
                Association.Fail("The peer sent a message that does not belong to a branch.");
                return null;
        }
    }

    protected virtual void Transmit(AssociationMessage message, long logPosition)
    {
        switch (message)
        {
            case Data data:
                Association.Send(data.Apdu, logPosition);
                break;
            case ExtendData or ExtendedData or ReplicaData:
                Association.Send(message with { Association = 0 });
                break;
            case Abort abort:
                Association.Abort(abort.Refusal);
                break;
            case Rejected rejected:
                Association.Abort(rejected.Refusal);
                break;
        }
    }

    /// <summary>Queues a message that did not come from the peer. The caller runs the lanes after unlocking.</summary>
    protected void Notify(LaneHost lane, AssociationMessage message) =>
        lane.Enqueue(new LinkReceived(group.Link.Id, message));
}
