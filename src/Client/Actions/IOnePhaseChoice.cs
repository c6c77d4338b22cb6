using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>The database of a transaction that cannot prepare. Nothing else may decide it (ADR 0035).</summary>
internal interface IOnePhaseChoice
{
    string Database { get; }

    /// <summary>Called under the action's lock, before the application gets the branch.</summary>
    /// <exception cref="CcrRefusedException">The database cannot decide for it.</exception>
    void Admit(IApplicationBranch branch);

    /// <summary>Makes the transaction rollback-only, and returns the error for something that needs the log.</summary>
    CcrRefusedException Reject(LogUse use);

    /// <summary>Makes the names of the other branches lead recovery to it. Returns why it could not.</summary>
    ValueTask<Refusal?> NameBranchesAsync(CancellationToken cancellation);
}

/// <summary>A part of a transaction for which no one-phase database can decide.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Advice">The reason, and what to do instead.</param>
internal sealed record LogUse(string Name, string Advice)
{
    public static LogUse OfServer(string name) => new(name,
        "A service or a file Server needs two-phase commit in every database. Use it after the commit (AfterCommit, or "
        + "an outbox), or open the one-phase database read-only.");
}
