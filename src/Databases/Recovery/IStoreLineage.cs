using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Databases.Recovery;

/// <summary>The database of a log store, and the logs whose transactions have run in that very database.</summary>
internal interface IStoreLineage
{
    SqlDatabase Database { get; }

    /// <summary>The databases that may have decisions about calls.</summary>
    IEnumerable<SqlDatabase> Deciders { get; }

    /// <summary>The logs of the slots that were last written here, and not in the original of a copy.</summary>
    IEnumerable<ManagerIdentity> Logs { get; }

    /// <summary>The database to which a call's name refers, or null.</summary>
    SqlDatabase? DeciderAt(long place);

    /// <summary>True if the database has all that a start of a slot has committed.</summary>
    Task<bool> HasHadAsync(NodeName node, ulong logHash, uint epoch, CancellationToken cancel);
}
