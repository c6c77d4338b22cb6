using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The nodes that this one knows. A name of assisted mode says of its manager no more than a hash of the log: with the
/// peers' logs it is known whose it is.
/// </summary>
internal sealed class KnownNodes(IEnumerable<ManagerIdentity> peers)
{
    public static KnownNodes None { get; } = new([]);

    private readonly Dictionary<ulong, NodeName> _byLog = peers
        .GroupBy(one => AssistedName.HashOf(one.Log)).ToDictionary(one => one.Key, one => one.First().Node);

    /// <summary>The node whose log the name is of; null where it is none that is known.</summary>
    public NodeName? NodeOf(AssistedName name) => _byLog.TryGetValue(name.LogHash, out NodeName node) ? node : null;
}
