using System.Text;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// Picks the replica of a service that a caller proposes for a transaction, by rendezvous hashing. Two callers with the
/// same replicas pick the same one, even without a <see cref="ReplicaAgreement"/>.
/// </summary>
internal static class ReplicaChoice
{
    /// <param name="action">The transaction.</param>
    /// <param name="replicas">The replicas. There is at least one.</param>
    /// <param name="failed">A replica that is picked only if there is no other.</param>
    internal static NodeName Of(AtomicActionId action, IReadOnlyList<NodeName> replicas, NodeName failed)
    {
        uint seed = action.Suffix.StableHash();
        return replicas.MaxBy(node => node == failed ? -1 : Score(node, seed));
    }

    /// <summary>Names differ in their last digit, which FNV alone does not spread.</summary>
    private static long Score(NodeName node, uint seed)
    {
        uint hash = StableHash.Of(Encoding.ASCII.GetBytes(node.Value), seed);
        hash = unchecked((hash ^ (hash >> 16)) * 0x85EBCA6B);
        hash = unchecked((hash ^ (hash >> 13)) * 0xC2B2AE35);
        return hash ^ (hash >> 16);
    }
}
