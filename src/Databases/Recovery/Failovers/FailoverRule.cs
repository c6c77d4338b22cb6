namespace Ccr.Resources.Databases;

/// <summary>What a process has read from the server that has taken the place of a primary.</summary>
/// <param name="Timeline">The server's timeline, or 0 if that is not known.</param>
/// <param name="Reached">
/// The latest reading of the old primary whose WAL position or heartbeat this server has. Null if it has none, as an
/// older backup does.
/// </param>
internal sealed record Successor(long Timeline, PrimaryReading? Reached)
{
    /// <summary>One direct session has outlived the change, on the same machine.</summary>
    public bool IsSameServer { get; init; }

    /// <summary>The server's WAL shows that the last replayed record is a shutdown of the old timeline.</summary>
    public bool HasReplayedShutdown { get; init; }

    /// <summary>The server has assigned an object ID of the reservation of <see cref="Reached"/>.</summary>
    public bool ContinuesReservation { get; init; }
}

/// <summary>
/// The proof that a server has all confirmed writes of the primary that it replaces (ADR 0030). It is the same for the
/// store's server and for every other one. It counts only in a process that has run through the failover.
/// </summary>
internal static class FailoverRule
{
    public const string Synchronous = "The standby was synchronous";
    public const string Declared = "The setting FailoversLoseNothingIn or FailoversLoseNothing covers it";
    public const string SameServer = "It is the same server, and only its tables were rebuilt";
    public const string CleanShutdown = "The standby had replayed the clean shutdown of the old primary";

    /// <summary>
    /// Returns the proof, or null if there is none. The optional facts of <paramref name="now"/> cost queries, and can
    /// only add a proof. So a caller may ask without them first.
    /// </summary>
    public static string? ProofOf(PrimaryHistory before, Successor now, bool isDeclared)
    {
        if (before.Last is not { } last || now.Reached is not { } reached)
        {
            return null;
        }

        // A timeline in between may have had writes that are lost.
        bool isNext = last.Timeline > 0 && now.Timeline == last.Timeline + 1;
        bool wasSynchronous = reached.IsSynchronous && before.WaitsForEveryStandby;
        return isNext && wasSynchronous ? Synchronous
            : isDeclared ? Declared
            : now.IsSameServer ? SameServer
            : isNext && (now.HasReplayedShutdown || now.ContinuesReservation) ? CleanShutdown
            : null;
    }
}
