using Ccr.CcrManager;
using Ccr.Databases.Recovery;

namespace Ccr.Resources.Databases;

/// <summary>A slot that stores the list of its log's databases, in its store's format.</summary>
internal interface IDatabaseSlot
{
    /// <summary>The log is that of a lost node, and the connection strings are this node's (ADR 0027).</summary>
    bool IsOfOtherNode => false;

    /// <summary>ccrctl can leave a <see cref="StoredOrder"/> in the slot's state.</summary>
    bool TakesOrders => false;

    /// <summary>
    /// The log belongs to a program with other databases. This program leaves the log's list of databases unchanged.
    /// </summary>
    bool IsOfOtherProgram => false;

    /// <summary>The slot was just taken from its owner. A missing database is reported later, by the store.</summary>
    bool IsJustTaken => false;

    /// <summary>Null unless the log store is in a database that can take part in calls without a log.</summary>
    IStoreLineage? Lineage => null;

    /// <summary>Follows a database's timeline through the failovers that are known to have lost nothing.</summary>
    /// <returns>
    /// The last timeline reached that way, and whether the store has yet to notice a failover from that timeline.
    /// </returns>
    (long Timeline, bool MayChange) FollowFailovers(DatabaseRegistry registry, string database, long timeline) =>
        (timeline, false);

    /// <summary>True for a database on the store's server, if the store's failovers are declared lossless.</summary>
    bool IsDeclaredLossless(DatabaseRegistry registry, string database) => false;

    /// <summary>
    /// Returns the manager's slot. A log directory is adapted here, because the project that implements it knows no
    /// databases.
    /// </summary>
    static IDatabaseSlot Of(ManagerSurroundings manager) => manager.Home as IDatabaseSlot ?? new InDirectory(manager);

    /// <exception cref="IOException">The list cannot be read.</exception>
    DatabaseRegistry OpenRegistry(DatabasesOptions options);

    LogGuard GuardOf(WorkerParts parts, ManagerSurroundings manager) => new(manager);

    private sealed class InDirectory(ManagerSurroundings node) : IDatabaseSlot
    {
        public DatabaseRegistry OpenRegistry(DatabasesOptions options) =>
            DatabaseRegistry.Open(node.Layout.DatabasesFile);

        public LogGuard GuardOf(WorkerParts parts, ManagerSurroundings manager) =>
            manager.Log is null ? new LogGuard(null) : new CopyGuard(parts, manager);
    }
}
