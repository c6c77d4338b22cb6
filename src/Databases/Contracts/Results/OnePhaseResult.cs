using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>What a database answered to a plain COMMIT.</summary>
public enum OnePhaseOutcome
{
    /// <summary>Committed, by the database's word.</summary>
    Committed,

    /// <summary>Rolled back, for certain; the refusal says why.</summary>
    RolledBack,

    /// <summary>
    /// The answer was lost. With a transaction number in the note <see cref="XaDialect.SettleAsync"/> finds it out
    /// (SEM-5); without one it stays unknown.
    /// </summary>
    Unknown,
}

/// <summary>The answer of <see cref="XaDialect.CommitOnePhaseAsync"/>.</summary>
/// <param name="Outcome">The answer.</param>
/// <param name="Note">Backend and transaction number, as far as they are known.</param>
/// <param name="Refusal">Why not, unless it is Committed.</param>
/// <param name="Exception">What the driver threw.</param>
public readonly record struct OnePhaseResult(
    OnePhaseOutcome Outcome, BranchNote Note, Refusal Refusal, Exception? Exception)
{
    /// <summary>
    /// What tells this life of the server from any other, as it said before COMMIT: see
    /// <see cref="XaDialect.IsSameLifeAsync"/>. 0: it did not say.
    /// </summary>
    public long Life { get; init; }

    /// <summary>A position in the WAL after the transaction's writes, and before its commit. 0: not read.</summary>
    internal long Position { get; init; }

    /// <summary>The value of <see cref="StandbySql.SendersAsync"/>, or null if it was not read.</summary>
    internal string? Senders { get; init; }

    /// <summary>
    /// The transaction could not write its decision, and is still open with all its work. The outcome does not apply.
    /// </summary>
    internal bool IsDeclined { get; init; }

    /// <summary>It was rolled back for a duplicate key, which may be that of its decision.</summary>
    internal bool IsDuplicate { get; init; }
}
