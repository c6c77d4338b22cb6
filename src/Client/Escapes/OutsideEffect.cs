using System.Transactions;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// The first effect of a transaction's work that a rollback cannot undo. The transaction may still commit, but its work
/// must not run again.
/// </summary>
/// <param name="branch">A service's branch. Null at the root.</param>
internal sealed class OutsideEffect(BranchContext? branch = null)
{
    /// <summary>The response header, or the gRPC trailer, that tells a caller of an effect at a service.</summary>
    public const string Header = "ccr-effect";

    /// <summary>The request header that passes <see cref="IsAccepted"/> on to a service.</summary>
    public const string AcceptedHeader = "ccr-repeats";

    private string? _first;

    /// <summary>
    /// True in a consumer's transaction. A queue delivers at least once, so its requests may be repeated.
    /// </summary>
    public bool IsAccepted { get; set; }

    /// <summary>The sentences that name the effect and the remedy. Null if the work may run again.</summary>
    public string? Text => Volatile.Read(ref _first);

    /// <summary>The value of <see cref="Header"/>, or null.</summary>
    public string? HeaderValue => Text is { } text ? Uri.EscapeDataString(text) : null;

    /// <summary>A service tells the root through the managers too, because its response may be lost.</summary>
    public void Note(string text)
    {
        if (Interlocked.CompareExchange(ref _first, text, null) is null && branch?.Session is { IsLost: false } session)
        {
            session.Send(new WaitNotice(branch.Action, branch.Branch, new WaitReport(0, []) { Effect = text }));
            session.Flush();
        }
    }

    /// <summary>Call it before a request or a message is sent.</summary>
    /// <exception cref="TransactionAbortedException">The caller has rolled back, and may retry.</exception>
    public void NoteRequest(string text)
    {
        if (!IsAccepted && Text is null)
        {
            ThrowIfRolledBack();
            Note(text);
            ThrowIfRolledBack(); // the confirmation of the rollback may have overtaken the notice
        }
    }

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

    private void ThrowIfRolledBack()
    {
        if (branch is { Stopped.IsCancellationRequested: true })
        {
            throw new TransactionAbortedException(
                "Nothing was sent, because the caller's transaction has been rolled back, and its retry would send "
                + "this again. If that does no harm, send it in a TransactionScope with Suppress.");
        }
    }
}
