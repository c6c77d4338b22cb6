namespace Ccr.Bench.Db;

/// <summary>What a process of the bench runs over and over.</summary>
internal enum LoadKind
{
    /// <summary>PREPARE and COMMIT PREPARED by hand, without any coordinator.</summary>
    Raw,

    /// <summary>The same, sure that both are prepared.</summary>
    RawSure,

    /// <summary>The same, and a decision that is forced: the least that a coordinator does.</summary>
    RawDecided,

    /// <summary>An atomic action; the manager is a service.</summary>
    Service,

    /// <summary>An atomic action, answered when it is decided (SEM-2); the manager is a service.</summary>
    ServiceDecided,

    /// <summary>An atomic action; the manager is in the application's process.</summary>
    Embedded,

    /// <summary>An atomic action about which one of the databases decides (ADR 0012).</summary>
    Deciding,

    /// <summary>The same, answered when it has decided.</summary>
    DecidingDecided,

    /// <summary>Npgsql's own scope with two databases.</summary>
    PlainScope,

    /// <summary>The least that makes such a scope survive a crash, by hand.</summary>
    LeastScope,

    /// <summary>A scope with two databases, managed mode.</summary>
    ManagedScope,

    /// <summary>A scope with stock drivers; the manager's log decides.</summary>
    AssistedScope,

    /// <summary>A scope with stock drivers; one of the databases decides.</summary>
    DecidingScope,

    /// <summary>A scope with two EF Core contexts on connections from CreateConnection.</summary>
    EfCreateConnection,

    /// <summary>The same with UseCcr.</summary>
    EfUseCcr,
}
