using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// The one node whose checkpoints a <see cref="BackupReplica"/> takes. A failover runs them, so trust alone is not
/// enough. It is named at the backup's first start, and stays so until the group is removed. The home names a part
/// without its node, so that is the first one that sends for it.
/// </summary>
internal sealed class KnownSender(CheckpointServerOptions options, GroupStore store)
{
    private readonly Lock _lock = new();

    /// <summary>Null without TLS, and for a part until its first checkpoint.</summary>
    internal string? Node { get; private set; } = options.Folder.Part is null
        ? Choose(options, options.Folder.Sender ?? Earlier(options.Folder, store))
        : options.Folder.Sender;

    /// <summary>Without TLS there is no peer: the listener then admits only users of this machine.</summary>
    /// <exception cref="IOException">The first sender cannot be stored.</exception>
    internal bool Accepts(TlsPeer? peer)
    {
        lock (_lock)
        {
            if (peer is not null && Node is null && options.Folder.Part is not null)
            {
                options.Folder.Sender = peer.Node.Value;
                Node = peer.Node.Value;
            }

            return peer is null || Is(peer);
        }
    }

    internal static string OnlyFrom(string? node, GroupFolder folder) =>
        $"This backup takes checkpoints only from {node}. To give it to another node, stop it, and delete its "
        + $"checkpoints with 'ccrctl artemis remove {folder.InShell}'.";

    internal bool Is(TlsPeer? peer) =>
        peer is not null && NodeName.TryParse(Node, out NodeName node) && peer.SpeaksFor(node);

    /// <summary>Without --primary, only one trusted node may be left beside the witness.</summary>
    /// <exception cref="IOException">It is not clear which node is meant.</exception>
    private static string? Choose(CheckpointServerOptions options, string? known)
    {
        GroupFolder folder = options.Folder;
        TlsFolder tls = new NodeLayout(options.Settings.Node!).Tls;
        string? named = options.Settings.Primary == options.Node ? null : options.Settings.Primary;
        if (known is not null && named is not null && known != named)
        {
            throw new IOException(OnlyFrom(known, folder));
        }

        if (known is not null || (!tls.Exists && !tls.IsShared))
        {
            return known;
        }

        string[] possible = named is not null ? [named] :
        [
            .. tls.TrustedNodes().Select(one => TlsFolder.SubjectOf(one)?.Value).OfType<string>()
                .Except([options.Node, options.Settings.OwnOptions?.Witness ?? ""]),
        ];
        return folder.Sender = possible is [var only] ? only : throw new IOException(
            $"A failover runs the checkpoints of '{folder.Name}', so the backup takes them from one node only. Name "
            + "that node with --primary.");
    }

    /// <summary>Release 0.6.0 stored no sender. The primary owns a transaction without other resources.</summary>
    private static string? Earlier(GroupFolder folder, GroupStore store) => Pairing.Read(folder)?.Partner
        ?? (folder.Alone == 0
            ? null
            : store.Read(state => state.Checkpoints.LastOrDefault(one => one.Action is not null))?.Action!.Owner
                .ToString());
}
