using System.Text;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Transport;

namespace Ccr.Clustering;

/// <summary>What a process is in its cluster: a node, or a replica of an application.</summary>
/// <param name="Name">The name of the node, or of the application.</param>
/// <param name="Layout">Where the manager of its own slot listens.</param>
internal sealed record ClusterMember(string Name, NodeLayout Layout)
{
    /// <summary>The value of a node's state with the certificates of its deputies.</summary>
    public const string Deputies = "deputies";

    private const int SocketPathBytesMax = 107;

    public bool IsReplica { get; init; }

    /// <summary>False where <see cref="Layout"/> does not exist on a disk.</summary>
    public bool HasDirectory { get; init; } = true;

    public DatabasesOptions Databases { get; init; } = new();

    /// <summary>The connection strings of a node. They never go to etcd.</summary>
    public string? DatabasesFile => IsReplica || !HasDirectory ? null : Layout.DatabasesFile;

    /// <summary>Nodes take over nodes, and replicas the slots of their application.</summary>
    public bool MayTakeOver(string node) => NodeName.TryParse(node, out NodeName name)
        && (SlotNames.IsShared(name) ? IsReplica && SlotNames.ApplicationOf(name) == Name : !IsReplica && node != Name);

    /// <summary>The databases of a slot for which this process has no connection string.</summary>
    public string[] MissingDatabases(Func<string, byte[]?> state) =>
        DatabaseRegistry.MissingInCluster(state, DatabasesFile, Databases);

    /// <summary>How this node proves the name of a lost one (SEM-23). Null where neither has certificates.</summary>
    /// <exception cref="IOException">It cannot.</exception>
    public NodeCredentials? CredentialsFor(SlotView lost)
    {
        string issued = Encoding.UTF8.GetString(lost.State.GetValueOrDefault(Deputies, []));
        return IsReplica || (issued.Length == 0 && !(HasDirectory && Layout.Tls.Exists)) ? null
            : DeputyCertificates.CredentialsOf(Layout.Tls, NodeName.Parse(lost.Node), issued) ?? throw new IOException(
                $"{Name} cannot take over {lost.Node}, because {lost.Node} has not trusted it. Run "
                + "'ccrctl node trust FILE' there, with this node's certificate.");
    }

    /// <summary>The directory of a slot's socket and trace, and what deletes it.</summary>
    public (NodeLayout Layout, bool Exists, IDisposable? Cleanup) DirectoryOf(string node, bool isOwn)
    {
        NodeLayout below = new(Path.Combine(Layout.Root, "takeover", node));
        if (isOwn || !HasDirectory)
        {
            return (isOwn ? Layout : below, HasDirectory, null);
        }

        if (!IsReplica && Encoding.UTF8.GetByteCount(below.ManagerSocket) <= SocketPathBytesMax)
        {
            below.CreateRoot();
            return (below, true, null);
        }

        SocketDirectory temporary = SocketDirectory.Create();
        return (temporary.Layout, temporary.Exists, temporary);
    }
}
