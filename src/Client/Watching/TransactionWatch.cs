using System.Data.Common;
using System.Diagnostics;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client.Watching;

/// <summary>
/// The <see cref="TransactionJournal"/>'s record of an open transaction. A scope that is left by an exception looks
/// like a rollback that the program requested. So errors are recorded where they pass through Ccr.
/// </summary>
internal sealed class TransactionWatch(TransactionJournal journal, AtomicActionId? id, string? route)
{
    private const string FailedSession = "FailedSession", IdleTimeout = "57P05";

    /// <summary>
    /// A cancellation counts as a failure only if the transaction is at least this old. Otherwise it counts as the
    /// program's own rollback.
    /// </summary>
    private static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(5);

    private readonly Activity? _trace = Activity.Current;
    private FailureReason? _error, _cancelled;
    private volatile FailureReason? _conflict;
    private volatile string? _failedIn;
    private int _isEnded;

    /// <summary>The transaction's ID. Null if the transaction could not begin.</summary>
    public AtomicActionId? Id => id;

    public string? Route => route;

    public string? TraceId => _trace is { IdFormat: ActivityIdFormat.W3C } ? _trace.TraceId.ToHexString() : null;

    public long BeganAt { get; } = journal.Time.GetTimestamp();

    /// <summary>
    /// True if the work is retried after a conflict. A conflict then counts as a failure only after
    /// <see cref="GiveUp"/>.
    /// </summary>
    public bool IsRetried { get; set; }

    /// <summary>The database to which the transaction is connecting.</summary>
    public string? Connecting { get; set; }

    /// <summary>The database in which a statement runs.</summary>
    public string? Executing { get; set; }

    /// <summary>The service that the transaction is calling.</summary>
    public string? Calling { get; set; }

    public bool IsCommitting { get; set; }

    public string WaitsFor => IsCommitting ? "its commit"
        : Executing is { } database ? $"a statement in {database}"
        : Connecting is { } pool ? $"a connection to {pool}"
        : Calling is { } service ? $"the service {service}"
        : "the application";

    /// <summary>The first error counts, because later ones are usually its consequences.</summary>
    public void Note(FailureReason reason) => Interlocked.CompareExchange(ref _error, reason, null);

    public void Note(string subject, Exception error)
    {
        if (subject.Length > 0)
        {
            WorkNeeds.Current?.NoteError(error);
        }

        if (error is OperationCanceledException)
        {
            _cancelled ??= new FailureReason(subject, "Cancelled", "The program cancelled a slow transaction.");
        }
        else if (error is not CcrManagerLostException) // a lost manager is reported as a separate problem
        {
            string code = TransientErrors.IsConflict(error) ? nameof(RefusalCode.Deadlock)
                : (error as DbException)?.SqlState ?? DatabaseErrors.ImpliedStateOf(error)
                ?? (error as CcrRefusedException)?.Refusal.Code.ToString()
                    ?? error.GetType().Name;
            string text = error.InnerException is TimeoutException { Message: var detail } && detail != error.Message
                ? $"{Printable.Clause(error.Message)}: {detail}"
                : error.Message;
            Note(new FailureReason(subject, code, text));
        }
    }

    /// <summary>
    /// Records that a session was in a failed transaction at the rollback. The session does not reveal the error.
    /// </summary>
    /// <param name="database">The session's database. Empty if it is unknown.</param>
    public void NoteFailedSession(string database) => _failedIn ??= database;

    /// <summary>
    /// Ends the record, and returns the reason if the transaction has failed. Later calls do nothing.
    /// </summary>
    /// <param name="outcome">The outcome. Null if it is unknown.</param>
    /// <param name="earlier">
    /// The reason why the transaction was already rollback-only when its end was requested.
    /// </param>
    public FailureReason? End(CcrOutcome? outcome, Refusal? earlier = null)
    {
        if (Interlocked.Exchange(ref _isEnded, 1) != 0)
        {
            return null;
        }

        journal.Count(outcome);
        if (_failedIn is { } database && _cancelled is null && _error is null or { Subject: "" })
        {
            _error = (_error ?? new FailureReason(
                "", FailedSession, "A statement has failed. Its error is in the server's log.")) with
            {
                Subject = database,
            };
        }

        FailureReason? failure = outcome?.Refusal switch
        {
            null when outcome is null => new FailureReason("", "Unknown", "The outcome of the commit is unknown."),
            null => null,
            { Code: not RefusalCode.Asked } why => _error?.Text == why.Text ? _error : FailureReason.Of(why),
            _ when earlier is { Code: RefusalCode.Deadlock } =>
                FailureReason.Of(earlier, (_error ?? _cancelled)?.Subject),
            _ when _error is { LacksCause: true } && earlier is { Code: not RefusalCode.Asked }
                && earlier.Text != _error.Text =>
                new FailureReason(_error.Subject, _error.Code, $"{_error.Text} {earlier.Text}"),
            _ when _error is not null => _error,
            _ when earlier is { Code: not RefusalCode.Asked } => FailureReason.Of(earlier, _cancelled?.Subject),
            _ => journal.Time.GetElapsedTime(BeganAt) >= SlowAfter ? _cancelled : null,
        };

        // An error that was not seen may be a conflict too.
        if (IsRetried && failure is not null && (failure.Code is nameof(RefusalCode.Deadlock) or FailedSession
            || _error?.Code is nameof(RefusalCode.Deadlock) or IdleTimeout))
        {
            (_conflict, failure) = (failure, null);
        }

        journal.End(this, outcome is { IsCommitted: true }, failure);
        return failure;
    }

    /// <summary>Counts a deferred conflict as a failure, because this was the last attempt.</summary>
    public void GiveUp()
    {
        if (_conflict is { } conflict)
        {
            journal.End(this, isCommitted: false, conflict);
        }
    }
}
