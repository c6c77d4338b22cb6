using System.Data.Common;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Client.Escapes;
using Ccr.Databases.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Ccr.Runtime.Messaging.Jobs;

namespace Ccr.Messaging;

/// <summary>
/// Sends messages if, and only if, their transaction commits. They are rows of that transaction, and are delivered at
/// least once, after it has committed in all databases.
/// </summary>
public sealed class Outbox : ICcrOutbox
{
    private const string KeyAdvice =
        "The outbox's SendAsync timed out. It waits for each open or prepared transaction that has sent a message with "
        + "the same key. Send late in a transaction, and use a key only for messages that need an order.";

    private readonly CcrRuntime _runtime;
    private readonly ConditionalWeakTable<XaConnection, WrittenMessages> _transactions = [];

    internal Outbox(CcrRuntime runtime) => _runtime = runtime;

    private JobRoutes Routes => _runtime.Setup.Code.Routes;

    /// <summary>Adds a message with a new ID to the current transaction, and returns that ID.</summary>
    /// <param name="destination">Where the message goes, such as a queue's name.</param>
    /// <param name="body">Up to 1 MiB.</param>
    /// <param name="key">
    /// Messages with the same key first arrive in commit order. The key is locked until the commit.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ArgumentException">A value is empty or too large. Nothing was written.</exception>
    /// <exception cref="InvalidOperationException">There is no transaction, or the tables cannot be used.</exception>
    public async ValueTask<string> SendAsync(
        string destination, ReadOnlyMemory<byte> body, string? key = null,
        CancellationToken cancellationToken = default)
    {
        OutboxMessage message = new(destination, body) { Key = key, HasNewId = true };
        await SendAsync(message, cancellationToken).ConfigureAwait(false);
        return message.Id;
    }

    /// <summary>Adds a message with headers, or with an ID of the program's own, to the current transaction.</summary>
    /// <exception cref="ArgumentException">A value is empty or too large. Nothing was written.</exception>
    /// <exception cref="InvalidOperationException">There is no transaction, or the tables cannot be used.</exception>
    public async ValueTask SendAsync(OutboxMessage message, CancellationToken cancellationToken = default)
    {
        string headers = Check(message);
        await AddAsync(message, headers, Routes.TargetOf(message), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Makes a call that a rollback cannot undo, such as a payment, together with a message that undoes it. The message
    /// is stored before the call. It is delivered unless the call returns and the current transaction commits.
    /// </summary>
    /// <param name="destination">Where the message goes. A handler gets it until an attempt succeeds.</param>
    /// <param name="body">Up to 1 MiB.</param>
    /// <param name="call">
    /// Gets a new key, which is also the message's ID. Give it to the provider. The provider must accept the message's
    /// request twice, and also before the call, which it then rejects. These requests do not stop retries.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait, and is passed to the call.</param>
    /// <exception cref="ArgumentException">A value is empty or too large. Nothing was called.</exception>
    /// <exception cref="InvalidOperationException">There is no transaction, or the tables cannot be used.</exception>
    public async Task<T> CallWithCompensationAsync<T>(
        string destination, ReadOnlyMemory<byte> body, Func<string, CancellationToken, Task<T>> call,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(call);
        OutboxMessage undo = new(destination, body.ToArray());
        (string headers, string target) = (Check(undo), Routes.TargetOfCompensation(destination));
        Writer writer = await OpenAsync(usesJobs: true, cancellationToken).ConfigureAwait(false);
        await ProveAsync(writer, undo.Id, CallProofs.Begun, cancellationToken).ConfigureAwait(false);
        await writer.Parts.Jobs!.Compensations
            .StoreAsync(_runtime, writer.Context, undo, headers, target, cancellationToken).ConfigureAwait(false);
        T result = await new CompensatedCall(writer.Context.Identity)
            .RunAsync(() => call(undo.Id, cancellationToken)).ConfigureAwait(false);
        await ProveAsync(writer, undo.Id, CallProofs.Returned, cancellationToken).ConfigureAwait(false);
        return result;
    }

    /// <inheritdoc cref="CallWithCompensationAsync{T}"/>
    public Task CallWithCompensationAsync(
        string destination, ReadOnlyMemory<byte> body, Func<string, CancellationToken, Task> call,
        CancellationToken cancellationToken = default) =>
        CallWithCompensationAsync(destination, body, WithResult(call), cancellationToken);

    internal static Func<string, CancellationToken, Task<bool>> WithResult(Func<string, CancellationToken, Task> call)
    {
        ArgumentNullException.ThrowIfNull(call);
        return async (key, cancel) =>
        {
            await call(key, cancel).ConfigureAwait(false);
            return true;
        };
    }

    /// <summary>Adds a checked message to a lane of the job queue, or without one to the broker's table.</summary>
    internal async Task AddAsync(OutboxMessage message, string headers, string? target, CancellationToken cancel)
    {
        Writer writer = await OpenAsync(usesJobs: target is not null, cancel).ConfigureAwait(false);
        (MessagingParts parts, WrittenMessages written) = (writer.Parts, writer.Written);
        using SemaphoreLease turn = await written.OneAtATime.EnterAsync(cancel).ConfigureAwait(false);
        try
        {
            bool isFirst = written.IsEmpty;
            await (target is null
                ? AddForBrokerAsync(writer, message, headers, cancel)
                : AddJobAsync(writer, message, headers, target, cancel)).ConfigureAwait(false);
            if (isFirst)
            {
                Follow(writer);
            }
        }
        catch (DbException e) when (MessageSql.IsMissingTable(e))
        {
            parts.Outbox!.Origin.Forget();
            parts.Jobs!.Forget();
            throw;
        }
        catch (DbException e) when (message.Key is not null && parts.Outbox!.Database.Statements.IsTimeout(e))
        {
            DriverErrors.Append(e, KeyAdvice);
            throw;
        }
    }

    private static async Task AddForBrokerAsync(
        Writer writer, OutboxMessage message, string headers, CancellationToken cancel)
    {
        (OutboxRelay relay, WrittenMessages written) = (writer.Parts.Outbox!, writer.Written);
        written.CheckStatements(writer.Connection.Statements.Count);
        byte[] body = message.Body.ToArray();
        long? hash = message.Key is null ? null : relay.Table.HashOf(message.Key);
        MessageShape shape = new(written.CountKeys(hash), HasOptions: headers.StartsWith('['));
        Parameter[] values =
        [
            new("application", relay.Table.Application), new("id", message.Id),
            new("destination", message.Destination), new("headers", headers), new("body", body),
            new("action", written.Action), new("origin", writer.Origin),
            .. KeyParametersOf(relay, message.Key, hash, written),
        ];
        (long number, bool isFinal) = (await Sql.RowsAsync(
            writer.Connection, relay.Database.Statements.AddMessage(relay.Database.NameOnServer, shape),
            static row => (row.Number(0), row.FieldCount > 1 && row.Number(1) == 0), cancel, values)
            .ConfigureAwait(false))[^1];
        written.Add(number, isFinal, message, hash, headers, body);
    }

    private static async Task AddJobAsync(
        Writer writer, OutboxMessage message, string headers, string target, CancellationToken cancel)
    {
        (JobQueue jobs, WrittenMessages written) = (writer.Parts.Jobs!, writer.Written);
        (MessageSql sql, string database) = (jobs.Table.Statements, jobs.Database.NameOnServer);
        JobRow row = jobs.RowOf(message, headers, target, written.Action, writer.Origin);

        // A delayed message gets its place in the order of its key only when it is due.
        int keys = written.CountKeys(row.DueMs == 0 ? row.KeyHash : null);
        Parameter[] values =
        [
            .. JobTable.ValuesOf(row, 0),
            .. keys == 0 ? [] : LockParametersOf(writer.Parts.Outbox!, row.KeyHash!.Value, keys),
        ];
        string insert = jobs.Table.Insert(database, 0, compensates: false);
        row.Seq = (await MessageSql
            .NumbersAsync(writer.Connection, keys == 0 ? insert : sql.LockKey(database, keys) + insert, values, cancel)
            .ConfigureAwait(false))[^1];
        written.Add(row);
    }

    private static async Task ProveAsync(Writer writer, string id, int step, CancellationToken cancel)
    {
        JobQueue jobs = writer.Parts.Jobs!;
        using SemaphoreLease turn = await writer.Written.OneAtATime.EnterAsync(cancel).ConfigureAwait(false);
        await jobs.Proofs.AddAsync(writer.Connection, jobs.Database.NameOnServer, id, step, cancel)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// The statements that update the transaction's description in its rows. Null unless the transaction has used more
    /// resources than those rows name.
    /// </summary>
    private static string? UpdateOf(WrittenMessages written, MessagingParts parts, AtomicAction root)
    {
        OutboxRelay relay = parts.Outbox!;
        if (!written.TryChangeAction($"{relay.Actions.Of(root)}"))
        {
            return null;
        }

        MessageSql sql = relay.Database.Statements;
        (string Name, OutboxTable Table, List<long> Numbers)[] tables =
        [
            ("outbox", relay.Table, written.Numbers),
            ("outbox_jobs", parts.Jobs!.Table, written.Jobs.ConvertAll(row => row.Seq)),
        ];
        return string.Join("; ", tables.Where(one => one.Numbers.Count > 0).Select(one =>
            $"UPDATE {sql.ByNumber(sql.PrefixIn(relay.Database.NameOnServer) + one.Name)} "
            + $"SET action = '{written.Action}' WHERE {one.Table.Numbered(one.Numbers)}"));
    }

    private static Parameter[] LockParametersOf(OutboxRelay relay, long hash, int keys) =>
        [new("keys", keys), new("lock", (int)(hash & int.MaxValue)), new("all", relay.AllKeys)];

    private static Parameter[] KeyParametersOf(
        OutboxRelay relay, string? key, long? keyHash, WrittenMessages written) =>
        keyHash is { } hash && relay.Origin.Deleted is var deleted
            ?
            [
                new("first", written.First), new("key", key), new("hash", hash),
                .. LockParametersOf(relay, hash, written.CountKeys(hash)),
                new("start", deleted.ServerStart), new("deleted", deleted.LastOf(hash)),
            ]
            : [];

    /// <summary>Returns the headers as they are stored.</summary>
    internal static string Check(OutboxMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        ArgumentNullException.ThrowIfNull(message.Headers);
        MessageLimits.CheckName(message.Id, "message's ID", nameof(message));
        MessageLimits.CheckName(message.Destination, "destination", nameof(message));
        MessageLimits.CheckSize(message.Body.Length, MessageLimits.BodyBytes, "message's body", nameof(message));
        if (message.Key is not null)
        {
            MessageLimits.CheckName(message.Key, "key", nameof(message));
        }

        return MessageHeaders.Encode(message, Activity.Current, nameof(message));
    }

    private async ValueTask<Writer> OpenAsync(bool usesJobs, CancellationToken cancel)
    {
        if (TransactionContext.Locate() is WorkPlace.None)
        {
            throw new InvalidOperationException(
                "The outbox needs a transaction: use it in RunAsync, in a TransactionScope, or in a request that has "
                + "joined its caller's transaction. A driver's or a DbContext's own transaction is not enough.");
        }

        MessagingParts parts = (await _runtime.PartsAsync(cancel).ConfigureAwait(false)).Messages!;
        OutboxRelay relay = parts.Outbox!;
        string origin = await relay.Origin.ProvideAsync(cancel).ConfigureAwait(false);
        if (usesJobs)
        {
            await parts.Jobs!.ProvideAsync(cancel).ConfigureAwait(false);
        }

        XaConnection connection = await _runtime.OpenAsync(relay.Database.Name, cancel).ConfigureAwait(false);
        TransactionContext current = XaActions.TransactionFor(relay.Database.Application)!;
        return new(parts, origin, connection, current, _transactions.GetOrAdd(
            connection, _ => new WrittenMessages($"{relay.Actions.Of(current)}", relay.Database.Time)));
    }

    /// <summary>Arranges what happens to a transaction's messages just before and after its commit.</summary>
    private void Follow(Writer writer)
    {
        (MessagingParts parts, _, XaConnection connection, _, WrittenMessages written) = writer;
        if (writer.Context is TransactionContext.Root root)
        {
            connection.AddFinalStatement(() => UpdateOf(written, parts, root.Action));
        }

        Savepoint.Outside(() => _runtime.AfterCommit(() =>
        {
            if (written.First is not null)
            {
                written.CheckStatements(connection.Statements.Count);
                parts.Outbox!.Committed(written);
            }

            parts.Jobs!.Committed(written.Jobs);
        }));
    }

    /// <summary>A transaction's access to the outbox's database.</summary>
    private readonly record struct Writer(
        MessagingParts Parts, string Origin, XaConnection Connection, TransactionContext Context,
        WrittenMessages Written);
}
