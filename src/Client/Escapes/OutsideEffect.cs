using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// The first effect of a transaction's work that a rollback cannot undo. The transaction may still commit, but its work
/// must not run again.
/// </summary>
internal sealed class OutsideEffect
{
    /// <summary>The response header, or the gRPC trailer, that tells a caller of an effect at a service.</summary>
    public const string Header = "ccr-effect";

    /// <summary>The request header that passes <see cref="IsAccepted"/> on to a service.</summary>
    public const string AcceptedHeader = "ccr-repeats";

    private string? _first;

    /// <summary>True in a consumer's transaction. A queue delivers its message again, whatever the work did.</summary>
    public bool IsAccepted { get; set; }

    /// <summary>The sentences that name the effect and the remedy. Null if the work may run again.</summary>
    public string? Text => IsAccepted ? null : Volatile.Read(ref _first);

    /// <summary>The value of <see cref="Header"/>, or null.</summary>
    public string? HeaderValue => Text is { } text ? Uri.EscapeDataString(text) : null;

    public void Note(string text) => Interlocked.CompareExchange(ref _first, text, null);

    /// <summary>Takes the value of <see cref="Header"/> from a response.</summary>
    public void NoteHeader(string? value)
    {
        if (value is not null)
        {
            Note(Uri.UnescapeDataString(value));
        }
    }

    /// <summary>The reason that replaces a failure which would be retried. Null if the work may run again.</summary>
    public Refusal? InsteadOfRetry(string failure) => Text is { } text
        ? new(RefusalCode.EffectOutside, $"{text} The transaction is rolled back, and is not retried after: {failure}")
        : null;

    /// <summary>Replaces a reason after which a caller would retry.</summary>
    public Refusal Explain(Refusal why) =>
        why.Code != RefusalCode.EffectOutside && (CcrRetry.IsPassing(why) || why.OverloadedService is not null)
            ? InsteadOfRetry(why.Text) ?? why
            : why;
}
