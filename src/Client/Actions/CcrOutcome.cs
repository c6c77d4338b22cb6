using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>The outcome of a transaction.</summary>
public sealed record CcrOutcome
{
    private CcrOutcome(Refusal? refusal, IReadOnlyList<Damage> damages, bool recovered, bool isUnconfirmed = false)
    {
        Refusal = refusal;
        Damages = damages;
        WasAskedFor = recovered;
        IsUnconfirmed = isUnconfirmed;
    }

    /// <summary>
    /// True if the transaction committed, and false if it was rolled back. See also <see cref="Damages"/>.
    /// </summary>
    public bool IsCommitted => Refusal is null;

    /// <summary>Why it was rolled back, or null if it committed.</summary>
    public Refusal? Refusal { get; }

    /// <summary>Heuristic damage: branches whose outcome differs from the transaction's. Normally empty.</summary>
    public IReadOnlyList<Damage> Damages { get; }

    /// <summary>True if the connection was lost during the commit, and the outcome was queried afterwards.</summary>
    internal bool WasAskedFor { get; }

    /// <summary>
    /// True if the transaction committed, and the call has stopped waiting for a Server that has not confirmed that.
    /// A commit waits for 30 seconds after the decision, or for 2 if it also has databases. The Server commits when it
    /// is back, so do not repeat the work.
    /// </summary>
    public bool IsUnconfirmed { get; }

    /// <summary>Returns this outcome if it is a commit without damage, and throws otherwise.</summary>
    /// <exception cref="CcrRolledBackException">The transaction was rolled back.</exception>
    /// <exception cref="CcrDamageException">The transaction has committed, but one of its branches has not.</exception>
    public CcrOutcome EnsureCommitted() => EnsureCommitted(action: null);

    /// <inheritdoc/>
    public override string ToString() => IsCommitted ? "committed" : $"rolled back: {Refusal!.Text}";

    /// <inheritdoc cref="EnsureCommitted()"/>
    internal CcrOutcome EnsureCommitted(AtomicAction? action) =>
        !IsCommitted ? throw new CcrRolledBackException(this)
        : Damages.Count > 0 ? throw new CcrDamageException(DescribeDamage(action), Damages)
        : this;

    /// <summary>The message about this outcome's damage. With the transaction, it also says who has a record.</summary>
    internal string DescribeDamage(AtomicAction? action)
    {
        string kept = action is null ? ""
            : action.AtManager.IsUnknown
                ? " The manager could not be notified, and has no record of this: save this message."
            : " The manager keeps this record ('ccrctl list --held') until an operator forgets it.";
        return $"{action?.Id.ToString() ?? "The transaction"} {(IsCommitted ? "committed" : "was rolled back")}, but "
            + "not at every participant (heuristic outcome): "
            + $"{string.Join("; ", Damages.Select(damage => $"{damage.Text} ({damage.Taken})"))}.{kept}";
    }

    /// <summary>The same, with damage that this application saw itself.</summary>
    internal CcrOutcome With(IReadOnlyList<Damage> damages) =>
        new(Refusal, [.. Damages, .. damages], WasAskedFor, IsUnconfirmed);

    internal CcrOutcome AsUnconfirmed() => new(Refusal, Damages, WasAskedFor, IsCommitted);

    internal static CcrOutcome Committed(
        IReadOnlyList<Damage> damages, bool asked = false, bool isUnconfirmed = false) =>
        new(null, damages, asked, isUnconfirmed);

    internal static CcrOutcome RolledBack(Refusal refusal, IReadOnlyList<Damage>? damages = null, bool asked = false) =>
        new(refusal, damages ?? [], asked);
}
