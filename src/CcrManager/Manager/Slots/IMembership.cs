using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager;

/// <summary>Finds the other members of a cluster, for the manager of a slot (ADR 0027).</summary>
internal interface IMembership
{
    /// <summary>Where the slot's manager listens. The other members find it there.</summary>
    string Address { set; }

    /// <summary>The manager's TLS credentials. Null without node certificates.</summary>
    NodeCredentials? Credentials { get; }

    /// <summary>Looks a node up in the store, and blocks meanwhile. Null if the node is no member.</summary>
    /// <exception cref="IOException">The store does not answer.</exception>
    ClusterPeer? Find(NodeName node);

    /// <summary>Reads the names of all slots from the store, and blocks meanwhile.</summary>
    /// <exception cref="IOException">The store does not answer.</exception>
    IReadOnlyList<NodeName> Members();

    /// <inheritdoc cref="ISlotStore.AskForOwner"/>
    void AskForOwner(NodeName node);
}

/// <param name="Identity">The last start of a member's log.</param>
/// <param name="Holder">The node that runs this log.</param>
/// <param name="Address">The holder's address. Empty while no node runs the log.</param>
/// <param name="IsFree">True if the slot is free, so that it gets an owner only on request.</param>
internal sealed record ClusterPeer(ManagerIdentity Identity, string Holder, string Address, bool IsFree);

/// <summary>Starts the managers of a node whose log is not in its directory.</summary>
internal interface IManagerRunner : IAsyncDisposable
{
    /// <summary>The node's own manager. A new one starts after each fence, and this is null in between.</summary>
    ManagerRuntime? Runtime { get; }

    Task StartAsync(ManagerStart start, CancellationToken cancellation);

    Task StopAsync(CancellationToken hurry);
}

/// <summary>The file that marks the directory of a cluster's member.</summary>
internal static class ClusterMark
{
    public static string PathOf(NodeLayout layout) => Path.Combine(layout.Root, "cluster.json");

    public static void Write(NodeLayout layout, byte[] content) =>
        DurableFile.Replace(PathOf(layout), content, UnixFileMode.UserRead | UnixFileMode.UserWrite);

    /// <exception cref="IOException">The node's log is in a cluster.</exception>
    public static void RequireNone(NodeLayout layout)
    {
        if (File.Exists(PathOf(layout)))
        {
            throw new IOException(
                $"The log of the node in {layout.Root} is in a cluster. Start it with --cluster or the section "
                + $"Cluster, or move the log back with 'ccrctl cluster leave --data {ShellWord.Quoted(layout.Root)}'.");
        }
    }
}
