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
public sealed class Outbox
{
    private readonly CcrRuntime _runtime;
    private readonly ConditionalWeakTable<XaConnection, WrittenMessages> _transactions = [];

    internal Outbox(CcrRuntime runtime) => _runtime = runtime;

    /// <summary>Adds a message with a new ID to the current transaction, and returns that ID.</summary>
    /// <param name="destination">Where it goes, such as a queue's name.</param>
    /// <param name="body">Up to 1 MiB.</param>
    /// <param name="key">Messages with one key first arrive in commit order. It is locked until the commit.</param>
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
    public ValueTask SendAsync(OutboxMessage message) => SendAsync(message, CancellationToken.None);

    /// <inheritdoc cref="SendAsync(OutboxMessage)"/>
    public async ValueTask SendAsync(OutboxMessage message, CancellationToken cancellationToken)
    {
        string headers = Check(message);
        OutboxRelay relay = (await _runtime.PartsAsync(cancellationToken).ConfigureAwait(false)).Messages!.Outbox!;
        string origin = await relay.Origin.ProvideAsync(cancellationToken).ConfigureAwait(false);
        MessageDatabase database = relay.Database;
        XaConnection connection = await _runtime.OpenAsync(database.Name, cancellationToken).ConfigureAwait(false);
        AtomicAction? root = CcrAmbient.Branch is null ? XaActions.ActionFor(database.Application) : null;
        WrittenMessages written = _transactions.GetOrAdd(
            connection,
            _ => new WrittenMessages(root?.Id.ToString() ?? $"{OutboxRow.JoinedPrefix}{CcrAmbient.Branch!.Action}"));
        long? hash = message.Key is null ? null : relay.Table.HashOf(message.Key);
        await written.OneAtATime.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            Parameter[] values =
            [
                new("application", relay.Table.Application), new("first", written.First), new("id", message.Id),
                new("destination", message.Destination), new("key", message.Key), new("hash", hash),
                new("lock", (int)((hash ?? 0) & int.MaxValue)), new("headers", headers),
                new("body", message.Body.ToArray()), new("action", written.Action), new("origin", origin),
            ];
            written.Last = (await MessageSql.NumbersAsync(
                connection, database.Statements.AddMessage(database.NameOnServer, hash is not null), values,
                cancellationToken).ConfigureAwait(false))[^1];
            if (written.First is null)
            {
                written.First = written.Last;
                _runtime.AfterCommit(() => relay.Committed(written, root?.AtManager.IsExtended ?? false));
            }
        }
        catch (DbException e) when (MessageSql.IsMissingTable(e))
        {
            relay.Origin.Forget();
            throw;
        }
        finally
        {
            written.OneAtATime.Release();
        }
    }

    /// <summary>Returns the headers as they are stored.</summary>
    private static string Check(OutboxMessage message)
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

        return MessageHeaders.Encode(message.Headers, Activity.Current, nameof(message));
    }
}

/// <summary>The range of numbers that one transaction's messages have. A savepoint may have undone some.</summary>
internal sealed record WrittenMessages(string Action)
{
    public SemaphoreSlim OneAtATime { get; } = new(1);

    public long? First { get; set; }

    public long Last { get; set; }
}
