namespace Ccr.Explorer.Nodes;

/// <summary>What the explored nodes may do beyond the work and its failures.</summary>
public sealed record Variants
{
    /// <summary>Servers may vote no change.</summary>
    public bool NoChange { get; init; }

    /// <summary>The Client may ask for votes early, and waits only until its commit is visible (SEM-2).</summary>
    public bool Visible { get; init; }

    /// <summary>A node's own work may wait for anything that reaches it, and that is no fault.</summary>
    public bool AnyOrder { get; init; }

    /// <summary>An operator may decide a branch in doubt by hand.</summary>
    public bool ByHand { get; init; }

    /// <summary>An old copy of a node's log may start in its place: a restored backup, or a folder it moved from.
    /// </summary>
    public bool OldCopies { get; init; }

    /// <summary>A mistake that is seeded, for the tests of the search itself.</summary>
    public Mistake Mistake { get; init; }
}

/// <summary>What can be wrong around a lane.</summary>
public enum Mistake
{
    None,

    /// <summary>Nothing waits until the log is forced.</summary>
    NothingWaits,

    /// <summary>A Server that dies with its manager undoes what it promised.</summary>
    PromisesAreUndone,

    /// <summary>An old copy of a node's log starts, and those that have seen more act on its word.</summary>
    OldCopyIsBelieved,
}
