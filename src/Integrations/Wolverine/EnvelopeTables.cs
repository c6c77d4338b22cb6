using System.Collections.Concurrent;
using System.Data.Common;
using System.Security.Cryptography;
using System.Text;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.Extensions.DependencyInjection;
using Wolverine;
using Wolverine.Configuration;
using Wolverine.RDBMS;
using Wolverine.Runtime;
using static Wolverine.RDBMS.DatabaseConstants;

namespace Ccr.Messaging;

/// <summary>Wolverine's inbox and outbox tables, written in the current Ccr transaction.</summary>
internal sealed class EnvelopeTables(MessageBus bus, string database)
{
    private readonly ConcurrentDictionary<Envelope, Func<bool>> _isUndone = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<Envelope> _added = new(ReferenceEqualityComparer.Instance);

    public CcrRuntime Ccr { get; } = bus.Runtime.Services.GetRequiredService<CcrRuntime>();

    private IMessageDatabase Store => bus.Storage as IMessageDatabase ?? throw new InvalidOperationException(
        $"UseCcrTransactions needs Wolverine's message store in the database {database} alone, but it is a "
        + $"{bus.Storage.GetType().Name}. Add that store. If a crash may lose this message, give its endpoint "
        + "BufferedInMemory() instead of a durable mode.");

    /// <summary>True if the message was stored in a savepoint that was rolled back.</summary>
    public bool IsUndone(Envelope envelope) => _isUndone.TryGetValue(envelope, out Func<bool>? isUndone) && isUndone();

    /// <summary>
    /// Records a message's savepoint, because RunInSavepointAsync also undoes a message that is not durable.
    /// </summary>
    public void NoteSavepoint(Envelope envelope)
    {
        if (Savepoint.Current is { } savepoint)
        {
            _isUndone[envelope] = () => savepoint.IsUndone;
        }
    }

    public Task AddIncomingAsync(Envelope envelope) =>
        StoreAsync(envelope, DatabasePersistence.BuildIncomingStorageCommand([envelope], Store));

    public async Task AddOutgoingAsync(Envelope envelope)
    {
        await StoreAsync(envelope, DatabasePersistence.BuildOutgoingStorageCommand(envelope, envelope.OwnerId, Store))
            .ConfigureAwait(false);
        envelope.WasPersistedInOutbox = true;
    }

    /// <summary>
    /// Marks a message as handled, and returns false if it already was. Wolverine's own statement has no such
    /// condition. But Wolverine's recovery can read a row while the transaction that marks it is prepared. This
    /// statement waits for that transaction.
    /// </summary>
    public async Task<bool> TryMarkHandledAsync(Envelope envelope, CancellationToken cancellation)
    {
        InboxRow row = RowOf(envelope);
        string mark = $"UPDATE {row.Table} SET {Status} = '{EnvelopeStatus.Handled}', {KeepUntil} = @keep "
            + $"WHERE {row.Stored} AND {Status} <> '{EnvelopeStatus.Handled}'";
        if (await RunAsync(mark, row.Values, one => one.ExecuteNonQueryAsync(cancellation)).ConfigureAwait(false) > 0)
        {
            return true;
        }

        string find = $"SELECT 1 FROM {row.Table} WHERE {row.Stored} OR {row.Added}";
        if (await RunAsync(find, row.Values, one => one.ExecuteScalarAsync(cancellation))
            .ConfigureAwait(false) is not null)
        {
            return false;
        }

        try
        {
            await AddIncomingAsync(row.Handled).ConfigureAwait(false); // the listener has no durable inbox
            _added.Add(envelope);
            return true;
        }
        catch (DbException e) when (e.SqlState is "23505" or "23000")
        {
            throw new ConcurrentDuplicateException(envelope.Id, e);
        }
    }

    /// <summary>Undoes <see cref="TryMarkHandledAsync"/> for a message that is to be handled again.</summary>
    public Task UnmarkAsync(Envelope envelope, CancellationToken cancellation)
    {
        InboxRow row = RowOf(envelope);
        return RunAsync(
            _added.Remove(envelope) ? $"DELETE FROM {row.Table} WHERE {row.Added}"
                : $"UPDATE {row.Table} SET {Status} = '{EnvelopeStatus.Incoming}', {KeepUntil} = NULL "
                    + $"WHERE {row.Stored}",
            row.Values, one => one.ExecuteNonQueryAsync(cancellation));
    }

    /// <summary>
    /// Clears the owner of these messages, so that Wolverine's recovery sends those that were committed.
    /// </summary>
    public async Task DisownAsync(IReadOnlyList<Envelope> envelopes, CancellationToken cancellation)
    {
        foreach (Envelope envelope in envelopes)
        {
            string table = Store.TableNameFor(envelope.WasPersistedInOutbox ? OutgoingTable : IncomingTable);
            await RunAsync(
                $"UPDATE {table} SET {OwnerId} = 0 WHERE {Id} = @id", [("id", envelope.Id)],
                one => one.ExecuteNonQueryAsync(cancellation)).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Describes a message's inbox row. By default the ID alone identifies a row, but one event can reach several
    /// listeners of an application. So for a listener without a durable inbox, the row's ID is derived from the
    /// message's ID and the listener's address.
    /// </summary>
    private InboxRow RowOf(Envelope envelope)
    {
        DurabilitySettings settings = bus.Runtime.Options.Durability;
        Envelope handled = Envelope.ForPersistedHandled(envelope, DateTimeOffset.UtcNow, settings);
        string uri = envelope.Destination!.ToString();
        bool isByIdOnly = settings.MessageIdentity == MessageIdentity.IdOnly;
        bool isDerived = isByIdOnly && !envelope.WasPersistedInInbox
            && bus.Runtime.Endpoints.EndpointFor(envelope.Destination)?.Mode != EndpointMode.Durable;
        if (isDerived)
        {
            handled.Id = new Guid(SHA256.HashData(Encoding.UTF8.GetBytes($"{envelope.Id} {uri}")).AsSpan(0, 16));
        }

        string here = isByIdOnly && !isDerived ? "" : $" AND {ReceivedAt} = @uri";
        return new InboxRow(
            Store.TableNameFor(IncomingTable), $"({Id} = @id{here})", $"({Id} = @added{here})", handled,
            [("id", envelope.Id), ("added", handled.Id), ("uri", uri), ("keep", handled.KeepUntil!)]);
    }

    /// <summary>
    /// Runs Wolverine's command on Ccr's connection. The SQL and the parameters are copied, because Wolverine builds a
    /// driver's command, which accepts no managed connection.
    /// </summary>
    private async Task StoreAsync(Envelope envelope, DbCommand built)
    {
        await using (built.ConfigureAwait(false))
        {
            DbParameter[] parameters = [.. built.Parameters.Cast<DbParameter>()];
            built.Parameters.Clear();
            XaConnection connection = await Ccr.OpenAsync(database).ConfigureAwait(false);
            using DbCommand command = connection.CreateCommand();
            command.CommandText = built.CommandText;
            command.Parameters.AddRange(parameters);
            _isUndone[envelope] =
                await connection.Statements.TrackAsync(command.ExecuteNonQueryAsync).ConfigureAwait(false);
        }
    }

    private async Task<T> RunAsync<T>(string sql, (string Name, object Value)[] values, Func<DbCommand, Task<T>> run)
    {
        DbCommand command = (await Ccr.OpenAsync(database).ConfigureAwait(false)).CreateCommand();
        await using (command.ConfigureAwait(false))
        {
            command.CommandText = sql;
            foreach ((string name, object value) in values)
            {
                DbParameter parameter = command.CreateParameter();
                (parameter.ParameterName, parameter.Value) = (name, value);
                command.Parameters.Add(parameter);
            }

            return await run(command).ConfigureAwait(false);
        }
    }

    /// <summary>The SQL conditions for the row that Wolverine has stored, and for the row that Ccr adds.</summary>
    private sealed record InboxRow(
        string Table, string Stored, string Added, Envelope Handled, (string Name, object Value)[] Values);

    /// <summary>A transient error, so that RunAsync retries, and the next attempt finds the row.</summary>
    private sealed class ConcurrentDuplicateException(Guid id, DbException inner)
        : DbException($"Another transaction has just handled the message {id}.", inner)
    {
        public override bool IsTransient => true;
    }
}
