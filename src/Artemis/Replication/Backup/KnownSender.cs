using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// The one node whose checkpoints a <see cref="BackupReplica"/> takes. A failover runs them, so trust alone is not
/// enough. It is the first node that sends any, and stays so until the group is removed.
/// </summary>
internal sealed class KnownSender(GroupFolder folder, GroupStore store)
{
    private readonly Lock _lock = new();

    /// <summary>Null until the first one has come.</summary>
    internal string? Node { get; private set; } =
        folder.Sender ?? (folder.Part is null ? Earlier(folder, store) : null);

    /// <summary>Without TLS there is no peer: the listener then admits only users of this machine.</summary>
    /// <exception cref="IOException">The first sender cannot be stored.</exception>
    internal bool Accepts(TlsPeer? peer)
    {
        lock (_lock)
        {
            if (peer is not null && Node is null)
            {
                folder.Sender = peer.Node.Value;
                Node = peer.Node.Value;
            }

            return peer is null || Is(peer);
        }
    }

    internal bool Is(TlsPeer? peer) =>
        peer is not null && NodeName.TryParse(Node, out NodeName node) && peer.SpeaksFor(node);

    /// <summary>Release 0.6.0 stored no sender. The primary owns a transaction without other resources.</summary>
    private static string? Earlier(GroupFolder folder, GroupStore store) => Pairing.Read(folder)?.Partner
        ?? (folder.Alone == 0
            ? null
            : store.Read(state => state.Checkpoints.LastOrDefault(one => one.Action is not null))?.Action!.Owner
                .ToString());
}
