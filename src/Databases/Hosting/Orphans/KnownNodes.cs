using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The nodes that this node knows. In assisted mode, a branch name has only a hash of its manager's log. The peers' log
/// identities map that hash to a node.
/// </summary>
internal sealed class KnownNodes(IEnumerable<ManagerIdentity> peers)
{
    public static KnownNodes None { get; } = new([]);

    private readonly Dictionary<ulong, NodeName> _byLog = peers
        .GroupBy(one => AssistedName.HashOf(one.Log)).ToDictionary(one => one.Key, one => one.First().Node);

    /// <summary>Returns the node whose log the branch name refers to, or null if that log is unknown.</summary>
    public NodeName? NodeOf(AssistedName name) => _byLog.TryGetValue(name.LogHash, out NodeName node) ? node : null;
}
