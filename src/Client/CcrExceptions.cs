using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>The base class of Ccr's exceptions about transactions and managers.</summary>
public abstract class CcrException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>
    /// True when nothing was committed, and the same work may succeed as a new transaction: after a deadlock, a timeout
    /// or a lost connection. Never true while the outcome is unknown.
    /// </summary>
    public virtual bool IsTransient => false;
}

/// <summary>
/// The transaction was rolled back instead of committed. The message says why. If a database of this process has
/// rejected the commit of RunAsync or CommitAsync, the driver's exception is the inner one.
/// </summary>
public sealed class CcrRolledBackException : CcrException
{
    internal CcrRolledBackException(CcrOutcome outcome, bool hasCause = true)
        : base(
            $"The transaction was rolled back. {outcome.Refusal!.Text}",
            hasCause ? RefusalCauses.Of(outcome.Refusal) : null) => Outcome = outcome;

    /// <summary>The outcome, with its reason and any damage.</summary>
    public CcrOutcome Outcome { get; }

    /// <inheritdoc/>
    public override bool IsTransient => Outcome.Damages.Count == 0 && CcrRetry.IsPassing(Outcome.Refusal!);
}

/// <summary>
/// A request was rejected. It had no effect, unless the code of <see cref="Refusal"/> is EffectOutside.
/// </summary>
public sealed class CcrRefusedException(Refusal refusal, Exception? inner = null) : CcrException(refusal.Text, inner)
{
    /// <summary>The error code and the message.</summary>
    public Refusal Refusal { get; } = refusal;

    /// <inheritdoc/>
    public override bool IsTransient => CcrRetry.IsPassing(Refusal);
}

/// <summary>
/// The manager is unreachable, or the connection was lost before the commit. The transaction, if there was one, is
/// rolled back.
/// </summary>
public sealed class CcrManagerLostException(string message, Exception? inner = null) : CcrException(message, inner)
{
    /// <inheritdoc/>
    public override bool IsTransient => true;
}

/// <summary>
/// The transaction is in doubt: it may have committed. The commit was requested, and its outcome could not be
/// determined. Query it later with CcrClient.AskOutcomeAsync.
/// </summary>
public sealed class CcrOutcomeUnknownException(AtomicActionId action, string message, Exception? inner = null)
    : CcrException(message, inner)
{
    /// <summary>The ID of the transaction.</summary>
    public AtomicActionId Action { get; } = action;

    /// <summary>
    /// The database that made the decision, and alone knows the outcome. Null if the manager knows it.
    /// </summary>
    public string? Database { get; init; }
}

/// <summary>
/// Heuristic damage: the transaction has committed, but one of its branches has not. Do not repeat the work. An
/// operator must repair the data.
/// </summary>
public sealed class CcrDamageException(string message, IReadOnlyList<Damage> damages) : CcrException(message)
{
    /// <summary>The damaged branches.</summary>
    public IReadOnlyList<Damage> Damages { get; } = damages;
}
