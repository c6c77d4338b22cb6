using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Relates prepared branches to the logs of a store.</summary>
internal static class StoreBranches
{
    /// <summary>
    /// Builds a branch from its name alone, in the form in which PostgreSQL or MySQL prints the name.
    /// </summary>
    public static PreparedBranch Named(string name)
    {
        _ = name.Split('\'') is ["", string gtrid, ",", string bqual, _]
            ? XaName.TryParseXid(XaName.FormatId, gtrid, bqual, out XaName? managed)
            : XaName.TryParseGid(name, out managed);
        AssistedName? assisted = AssistedName.TryParse(name, out AssistedName read) ? read : null;
        return new PreparedBranch(name, managed, assisted, 0, "", "", true, null);
    }

    /// <summary>The epoch of a branch of this log; null for any other branch.</summary>
    public static uint? EpochOf(PreparedBranch branch, LogIdentity log) => branch switch
    {
        { Managed: { } name } when name.Manager.Log == log => name.Manager.Epoch,
        { Assisted: { } name } when name.LogHash == AssistedName.HashOf(log) => name.Epoch,
        _ => null,
    };
}
