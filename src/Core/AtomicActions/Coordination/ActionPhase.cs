namespace Ccr.AtomicActions;

/// <summary>Where an atomic action stands at this node.</summary>
internal enum ActionPhase
{
    /// <summary>Open: Servers and nodes may still be added, work goes on.</summary>
    Active,

    /// <summary>Everybody below is asked to prepare.</summary>
    Preparing,

    /// <summary>At a subordinate: READY was said, the outcome is the superior's.</summary>
    Ready,

    /// <summary>At the root: its one Server decides alone (SEM-5).</summary>
    OnePhase,

    /// <summary>Decided: commit. The decision never changes.</summary>
    Committing,

    /// <summary>Decided: rollback.</summary>
    RollingBack,

    /// <summary>Nothing is owed any more.</summary>
    Ended,
}
