using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>Takes the calls of other nodes at a group's home, and hands on what they say.</summary>
internal sealed class HomeDesk(GroupLife life, PartsPulse pulse, string node) : IFrameSink
{
    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        PartsMessage? message = PartsMessage.Decode(frame, out BerStatus status);
        Guest? guest = connection.Tag as Guest;
        guest?.Link.Count(message);
        switch (message)
        {
            case PartState state when (guest?.State.Node ?? connection.Peer?.Node ?? state.Node) != state.Node:
                connection.Close($"Nobody may speak for another node, here {state.Node}.");
                break;
            case PartState state:
                connection.Tag = guest ??= new Guest(new PartLink(connection), state, node);
                life.Heard(guest, state);
                break;
            case PartPacket packet when guest is { Host: > 0 }:
                life.Packets.Pass(guest.Host, packet.Content);
                break;
            case CutReached reached when guest is { Host: > 0 }:
                life.MeetingOf(reached.Action)?.Heard(guest.Node, reached);
                break;
            case CutGivenUp givenUp when guest is { Host: > 0 }:
                life.MeetingOf(givenUp.Action)?.Announce(givenUp);
                break;
            case PartAlive alive when guest is not null:
                pulse.Heard(guest, alive);
                break;
            case PartAhead ahead when guest is not null:
                guest.Brought(ahead.Failure);
                break;
            case PartPacket or PacketsTaken or CutReached or CutGivenUp when guest is not null:
                break; // of an earlier life
            default:
                connection.Close(message is null
                    ? $"The frame is no Parts-message ({status})."
                    : $"{message.GetType().Name} is not expected now.");
                break;
        }
    }

    /// <inheritdoc/>
    public void OnBatchEnd(FramedConnection connection) => life.Packets.Flush();

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason)
    {
        if (connection.Tag is Guest guest)
        {
            guest.Brought(reason);
            life.Lost(guest, reason);
        }
    }
}
