using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Relates prepared branches to the logs of a store.</summary>
internal static class StoreBranches
{
    /// <summary>The epoch of a branch of this log; null for any other branch.</summary>
    public static uint? EpochOf(PreparedBranch branch, LogIdentity log) => branch switch
    {
        { Managed: { } name } when name.Manager.Log == log => name.Manager.Epoch,
        { Assisted: { } name } when name.LogHash == AssistedName.HashOf(log) => name.Epoch,
        _ => null,
    };
}
