using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>The base of the exceptions that Ccr throws about atomic actions and their managers.</summary>
public abstract class CcrException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>
    /// True when nothing was committed, and the same work may succeed as a new action: after a deadlock, a timeout or
    /// a lost connection. Never true while the outcome is unknown.
    /// </summary>
    public virtual bool IsTransient => false;
}

/// <summary>An action was to be committed, and was rolled back instead. The message says why.</summary>
public sealed class CcrRolledBackException : CcrException
{
    internal CcrRolledBackException(CcrOutcome outcome)
        : base($"The action was rolled back. {outcome.Refusal!.Text}") => Outcome = outcome;

    /// <summary>The outcome, with its reason and any damage.</summary>
    public CcrOutcome Outcome { get; }

    /// <inheritdoc/>
    public override bool IsTransient => Outcome.Damages.Count == 0 && CcrRetry.IsPassing(Outcome.Refusal!);
}

/// <summary>A request was refused: nothing of it was done. The code is for programs, the message for people.</summary>
public sealed class CcrRefusedException(Refusal refusal, Exception? inner = null) : CcrException(refusal.Text, inner)
{
    /// <summary>Why.</summary>
    public Refusal Refusal { get; } = refusal;

    /// <inheritdoc/>
    public override bool IsTransient => CcrRetry.IsPassing(Refusal);
}

/// <summary>
/// The manager cannot be reached, or the session with it broke, before anything was decided: the atomic action, where
/// there was one, is rolled back.
/// </summary>
public sealed class CcrManagerLostException(string message, Exception? inner = null) : CcrException(message, inner)
{
    /// <inheritdoc/>
    public override bool IsTransient => true;
}

/// <summary>
/// Commitment was asked for, and the outcome could not be learnt. Unknown is not no: the action may be committed.
/// Ask again with CcrClient.AskOutcomeAsync.
/// </summary>
public sealed class CcrOutcomeUnknownException(AtomicActionId action, string message, Exception? inner = null)
    : CcrException(message, inner)
{
    /// <summary>The action whose outcome is unknown here.</summary>
    public AtomicActionId Action { get; } = action;

    /// <summary>
    /// The database that alone knows, where its only branch was committed in one phase (SEM-5): the manager was not
    /// told of the action, and has no answer. Null: the manager knows.
    /// </summary>
    public string? Database { get; init; }
}
