using Ccr.Client;

namespace Ccr.Artemis;

/// <summary>
/// Registers a group as a Server with its node's manager, when a checkpoint server or a backup starts.
/// </summary>
internal static class GroupServer
{
    /// <summary>
    /// Starts it, with the next incarnation: higher than all before, also those of a group of this name that was
    /// removed since, which the node's manager remembers.
    /// </summary>
    /// <param name="options">The group, and its node.</param>
    /// <param name="store">What the group keeps.</param>
    /// <param name="kind">What sort of Server it is.</param>
    /// <param name="addresses">Where others reach it.</param>
    /// <param name="branches">Its resource.</param>
    /// <param name="status">Answers health queries. Null for a part.</param>
    internal static CcrServer Start(
        CheckpointServerOptions options, GroupStore store, string kind, IReadOnlyList<string> addresses,
        GroupBranches branches, StatusPublisher? status)
    {
        long incarnation = Math.Max(
            store.Read(state => state.Incarnation) + 1, options.Time.GetUtcNow().ToUnixTimeMilliseconds());
        store.Append(new ServerStarted(incarnation));
        options.Folder.NoteManager(options.ManagerSocket, options.ServerName);
        return CcrServer.Start(
            new CcrServerOptions
            {
                Name = options.ServerName,
                Kind = kind,
                Incarnation = incarnation,
                Addresses = addresses,
                ManagerSocket = options.ManagerSocket,
                LocationSocket = options.LocationSocket,
                ManagerSeen = store.Read(state => state.Manager),
                OnManagerSeen = manager => store.Append(new ManagerSeen(manager)),
                Program = "ccr-artemis",
                Log = options.Events.SessionMessage,
                Time = options.Time,
                Health = status is null ? null : status.Report,
            },
            branches);
    }

    /// <summary>Asks a node's manager for the node's name, which begins the name of each of its Servers.</summary>
    internal static async Task<string> NodeOfAsync(NodeLayout layout, CancellationToken cancellation)
    {
        CcrClient client = await CcrClient.ConnectAsync(layout.ManagerSocket, null, cancellation).ConfigureAwait(false);
        await using (client.ConfigureAwait(false))
        {
            return client.Manager!.Node.Value;
        }
    }
}
