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

    /// <summary>Returns this outcome if it is a commit, and throws otherwise.</summary>
    /// <exception cref="CcrRolledBackException">The transaction was rolled back.</exception>
    public CcrOutcome EnsureCommitted() => IsCommitted ? this : throw new CcrRolledBackException(this);

    /// <inheritdoc/>
    public override string ToString() => IsCommitted ? "committed" : $"rolled back: {Refusal!.Text}";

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
