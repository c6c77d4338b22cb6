namespace Ccr.Resources.Databases;

/// <summary>
/// The reasons to believe that a promoted server has all confirmed writes (ADR 0030). They are the same for the store's
/// server and for every other one. They count only in a process that has run through the failover, and has seen that
/// the new server was receiving from the old one.
/// </summary>
internal static class FailoverRule
{
    public const string CleanShutdown = "The standby had replayed the clean shutdown of the old primary";

    /// <summary>Returns a proof that needs no query of the new server, or null if there is none.</summary>
    public static string? ProofOf(bool wasSynchronous, bool isDeclared) =>
        wasSynchronous ? "The standby was synchronous"
        : isDeclared ? "The setting FailoversLoseNothingIn or FailoversLoseNothing covers it"
        : null;
}
