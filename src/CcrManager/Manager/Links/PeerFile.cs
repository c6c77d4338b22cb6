using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Links;

/// <summary>
/// The peer table on disk: one BER frame, an announce message of CCR-Link (so any tool can read it). It is replaced
/// whole: written aside, forced, renamed, and the rename forced.
/// </summary>
internal sealed class PeerFile(INodeState state)
{
    public const string Name = "peers";

    /// <summary>Reads what was saved; empty when there is no file yet.</summary>
    /// <exception cref="IOException">It cannot be read; the message says what to do.</exception>
    public IReadOnlyList<Announcement> Load()
    {
        if (state.Read(Name) is not { } octets)
        {
            return [];
        }

        string path = state.PlaceOf(Name);
        return LinkMessage.Decode(octets, out BerStatus status) is Announce announce
            ? announce.Nodes
            : throw new IOException(
                $"The list of known nodes, {path}, is damaged. {status} Restore it. If no other node has been reset or "
                + "replaced, you can delete it instead.");
    }

    /// <summary>Saves; when it returns, it is durable.</summary>
    /// <exception cref="IOException">It is not known to be.</exception>
    public void Save(IReadOnlyList<Announcement> announcements)
    {
        BerWriter writer = new();
        ((IBerMessage)new Announce(announcements)).Write(writer);
        state.Write(Name, writer.Written);
    }
}
