using System.Data.Common;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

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
        OutboxMessage message = new(destination, body) { Key = key };
        await SendAsync(message, cancellationToken).ConfigureAwait(false);
        return message.Id;
    }

    /// <summary>Adds a message with headers, or with an ID of the program's own, to the current transaction.</summary>
    /// <exception cref="ArgumentException">A value is empty or too large. Nothing was written.</exception>
    /// <exception cref="InvalidOperationException">There is no transaction, or the tables cannot be used.</exception>
    public async ValueTask SendAsync(OutboxMessage message, CancellationToken cancellationToken = default)
    {
        string headers = Check(message);
        OutboxRelay relay = (await _runtime.PartsAsync(cancellationToken).ConfigureAwait(false)).Messages!.Outbox!;
        string origin = await relay.Origin.ProvideAsync(cancellationToken).ConfigureAwait(false);
        MessageDatabase database = relay.Database;
        XaConnection connection = await _runtime.OpenAsync(database.Name, cancellationToken).ConfigureAwait(false);
        TransactionContext? current = XaActions.TransactionFor(database.Application);
        AtomicAction? root = (current as TransactionContext.Root)?.Action;
        TransactionContext.Subordinate? request = current as TransactionContext.Subordinate;
        WrittenMessages written = _transactions.GetOrAdd(
            connection,
            _ => new WrittenMessages(
                $"{(root is null ? OutboxActions.Of(request!.Branch) : relay.Actions.Of(root))}",
                database.Time));
        using SemaphoreLease turn = await written.OneAtATime.EnterAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            bool isFirst = written.First is null;
            written.CheckStatements(connection.Statements.Count);
            byte[] body = message.Body.ToArray();
            long? hash = message.Key is null ? null : relay.Table.HashOf(message.Key);
            MessageShape shape = new(written.CountKeys(hash), HasOptions: headers.StartsWith('['));
            Parameter[] values =
            [
                new("application", relay.Table.Application), new("id", message.Id),
                new("destination", message.Destination), new("headers", headers), new("body", body),
                new("action", written.Action), new("origin", origin),
                .. KeyParametersOf(relay, message.Key, hash, written),
            ];
            (long number, bool isFinal) = (await Sql.RowsAsync(
                connection, database.Statements.AddMessage(database.NameOnServer, shape),
                static row => (row.Number(0), row.FieldCount > 1 && row.Number(1) == 0), cancellationToken, values)
                .ConfigureAwait(false))[^1];
            written.Add(number, isFinal, message, hash, headers, body);
            if (isFirst)
            {
                connection.FinalStatement = root is null ? null : () => UpdateOf(written, relay, root);
                Savepoint.Outside(() => _runtime.AfterCommit(() =>
                {
                    written.CheckStatements(connection.Statements.Count);
                    relay.Committed(written);
                }));
            }
        }
        catch (DbException e) when (MessageSql.IsMissingTable(e))
        {
            relay.Origin.Forget();
            throw;
        }
        catch (DbException e) when (message.Key is not null && database.Statements.IsTimeout(e))
        {
            DriverErrors.Append(e, KeyAdvice);
            throw;
        }
    }

    /// <summary>
    /// The statement that updates the transaction's description in its rows. Null unless the transaction has used more
    /// resources than those rows name.
    /// </summary>
    private static string? UpdateOf(WrittenMessages written, OutboxRelay relay, AtomicAction root) =>
        !written.TryChangeAction($"{relay.Actions.Of(root)}") ? null
        : $"UPDATE {relay.Database.Statements.OutboxByNumberIn(relay.Database.NameOnServer)} "
            + $"SET action = '{written.Action}' WHERE {relay.Table.Numbered(written.Numbers)}";

    private static Parameter[] KeyParametersOf(
        OutboxRelay relay, string? key, long? keyHash, WrittenMessages written) =>
        keyHash is { } hash && relay.Origin.Deleted is var deleted
            ?
            [
                new("first", written.First), new("key", key), new("hash", hash), new("keys", written.CountKeys(hash)),
                new("lock", (int)(hash & int.MaxValue)), new("all", relay.AllKeys),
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
}
