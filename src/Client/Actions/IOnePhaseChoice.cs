using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// A transaction's one-phase database, which cannot prepare. Only this database may decide the transaction (ADR 0035).
/// </summary>
internal interface IOnePhaseChoice
{
    string Database { get; }

    /// <summary>
    /// Checks that a branch may join. Called under the action's lock, before the application gets the branch.
    /// </summary>
    /// <exception cref="CcrRefusedException">The one-phase database cannot decide for that branch.</exception>
    void Admit(IApplicationBranch branch);

    /// <summary>Makes the transaction rollback-only, and returns the error for something that needs the log.</summary>
    CcrRefusedException Reject(LogUse use);

    /// <summary>
    /// Names the other branches so that recovery finds the one-phase database. Returns the reason for a failure, or
    /// null.
    /// </summary>
    ValueTask<Refusal?> NameBranchesAsync(CancellationToken cancellation);
}

/// <summary>A part of a transaction for which no one-phase database can decide.</summary>
/// <param name="Name">The name of that part.</param>
/// <param name="Advice">The reason, and what to do instead.</param>
internal sealed record LogUse(string Name, string Advice)
{
    public static LogUse OfServer(string name) => new(name,
        "A service or a file Server needs two-phase commit in every database. Use it after the commit (AfterCommit, or "
        + "an outbox), or open the one-phase database read-only.");
}
