namespace Ccr.Databases.Contracts.Scanning;

/// <summary>What SQL does, apart from its writes, that depends on the moment of its transaction's commit.</summary>
[Flags]
internal enum CommitEffects
{
    None = 0,

    /// <summary>It may take an advisory lock.</summary>
    Locks = 1,

    /// <summary>That lock may belong to the session, and not to the transaction.</summary>
    LocksSession = 2,

    /// <summary>It may release an advisory lock of the session.</summary>
    Unlocks = 4,

    /// <summary>It may queue a notification, which COMMIT sends.</summary>
    Notifies = 8,

    /// <summary>SET CONSTRAINTS ALL IMMEDIATE.</summary>
    RunsTriggers = 16,

    /// <summary>SET CONSTRAINTS ... DEFERRED.</summary>
    DefersTriggers = 32,
}
