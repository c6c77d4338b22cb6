using System.Data.Common;
using System.Security.Cryptography;
using System.Text;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Messaging;

/// <summary>
/// What a consumer must know after a restart: the attempts that a crash has ended, and what it was waiting for. The
/// notes are rows of the inbox, so they need no further table or grant, and every release deletes the expired ones.
/// No method throws, because messages are safe without notes.
/// </summary>
internal sealed class ConsumerNotes(CcrRuntime ccr, string consumer)
{
    /// <summary>
    /// The prefix of the column "consumer" in each note. The number is the version of the notes' format.
    /// </summary>
    public const string Prefix = "ccr-notes-1:";

    /// <summary>The result of <see cref="CountCrashesAsync"/> for a message that is in the error queue.</summary>
    public const int IsParked = int.MaxValue;

    private const string ParkedNote = "parked";
    private const int RetentionSeconds = 30 * 24 * 3600;

    private static readonly TimeSpan NoteTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Identifies this consumer instance in its notes. While it runs, its own note that it could not delete does not
    /// count as a crash.
    /// </summary>
    private readonly string _instanceId = $"{Guid.NewGuid():N}";
    private bool _isFailing;

    private string OutageSubject => SubjectOf("outage", "");

    public async Task<int> CountCrashesAsync(string id, CancellationToken cancel) =>
        await ListAsync(MessageSubject(id), cancel).ConfigureAwait(false) is var notes && notes.Contains(ParkedNote)
            ? IsParked
            : notes.Count(note => note != _instanceId);

    /// <summary>Keeps every process from running a spare copy of a parked message, until it is requeued.</summary>
    public Task NoteParkedAsync(string id) => AddAsync(MessageSubject(id), ParkedNote, CancellationToken.None);

    public Task BeginAttemptAsync(string id, CancellationToken cancel) =>
        AddAsync(MessageSubject(id), _instanceId, cancel);

    public Task EndAttemptAsync(string id) => RemoveAsync(MessageSubject(id), _instanceId);

    /// <summary>
    /// Deletes the notes of a message that was handled, parked or requeued. If the message comes again, its count
    /// starts at zero.
    /// </summary>
    public async Task ForgetCrashesAsync(string id)
    {
        foreach (string note in await ListAsync(MessageSubject(id), CancellationToken.None).ConfigureAwait(false))
        {
            await RemoveAsync(MessageSubject(id), note).ConfigureAwait(false);
        }
    }

    public async Task<Need[]> AwaitedAsync(CancellationToken cancel) =>
        [.. (await ListAsync(OutageSubject, cancel).ConfigureAwait(false)).Select(Need.Parse).OfType<Need>()];

    public Task NoteOutageAsync(Need need, CancellationToken cancel) => AddAsync(OutageSubject, need.Text, cancel);

    public Task ForgetAsync(Need need) => RemoveAsync(OutageSubject, need.Text);

    private string MessageSubject(string id) => SubjectOf("attempt", id);

    private string SubjectOf(string kind, string id) =>
        $"{Prefix}{kind}:{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{consumer}\0{id}")))}";

    private async Task<List<string>> ListAsync(string subject, CancellationToken cancel) => await UseAsync(
        (connection, sql, timeout) => Sql.RowsAsync(
            connection, $"SELECT id FROM {sql.Prefix}inbox WHERE consumer = @consumer",
            static row => MessageSql.TextOf(row, 0)!, timeout, [new("consumer", subject)]),
        isNeeded: false, cancel).ConfigureAwait(false) ?? [];

    private Task AddAsync(string subject, string note, CancellationToken cancel) => ChangeAsync(
        sql => $"INSERT INTO {sql.Prefix}inbox VALUES (@consumer, @id, {sql.InSeconds($"{RetentionSeconds}")}) "
            + sql.UnlessPresent("id"),
        subject, note, cancel);

    private Task RemoveAsync(string subject, string note) => ChangeAsync(
        sql => $"DELETE FROM {sql.Prefix}inbox WHERE consumer = @consumer AND id = @id", subject, note,
        CancellationToken.None);

    private Task<List<long>?> ChangeAsync(
        Func<MessageSql, string> statement, string subject, string note, CancellationToken cancel) => UseAsync(
        (connection, sql, timeout) => MessageSql.NumbersAsync(
            connection, $"{sql.Begin}; {statement(sql)}; COMMIT", [new("consumer", subject), new("id", note)], timeout),
        isNeeded: true, cancel);

    private async Task<T?> UseAsync<T>(
        Func<DbConnection, MessageSql, CancellationToken, Task<T>> use, bool isNeeded, CancellationToken cancel)
        where T : class
    {
        using Deadline timeout = new(NoteTimeout, ccr.Setup.Time, cancel);
        CancellationToken token = timeout.Token;
        try
        {
            InboxKeeper inbox = (await ccr.PartsAsync(token).ConfigureAwait(false)).Messages!.Inbox!;
            T? result = await inbox.Database.UseDetachedAsync(
                async connection => await inbox.TryProvideAsync(connection, isNeeded, token).ConfigureAwait(false)
                    ? await use(connection, inbox.Database.Statements, token).ConfigureAwait(false)
                    : null,
                token).WaitAsync(token).ConfigureAwait(false);
            _isFailing = false;
            return result;
        }
        catch (Exception e)
        {
            // The consumer reports an outage itself.
            if (DatabaseErrors.IsRejection(e) && !DatabaseErrors.IsRefusedWrite(e)
                && !Interlocked.Exchange(ref _isFailing, true))
            {
                MessagingLog.NotesFailing(ccr.Setup.Logger, consumer, Printable.Of(e.Message));
            }

            return null;
        }
    }
}
