using System.Data.Common;
using System.Net;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The origins that an application's outbox has had (ADR 0034). Each has a heartbeat, and perhaps a successor that may
/// send its messages. The row with the empty origin is the sender's lock.
/// </summary>
internal sealed class OutboxServers(OutboxTable outbox, StoreSql store)
{
    private readonly MessageSql _sql = outbox.Statements;

    /// <summary>What identified the server's start when the origin was last read.</summary>
    public string Start { get; private set; } = "";

    /// <summary>
    /// Returns the <see cref="Fingerprint"/> of the connection's database. A copy of the server's files looks like a
    /// restart. So the fingerprint has the server's start time instead of the machine. Its address part has the
    /// machine, the data directory and the address. Two origins are then the same if the server has kept running, or
    /// has restarted in the same location. If the operator has declared the ID of the server's volume, that ID is the
    /// location.
    /// </summary>
    public async Task<string> ReadOriginAsync(DbConnection connection, string[] address, CancellationToken cancel)
    {
        (string identity, string machine) = (await Sql.RowsAsync(
            connection,
            await store.OriginQueryAsync(connection, _sql.Outbox, _sql.Servers, cancel).ConfigureAwait(false),
            store.ReadOrigin, cancel).ConfigureAwait(false))[0];
        (Start, string directory, string volume, outbox.StoresUnicode) = (await Sql.RowsAsync(
            connection, _sql.ServerStart, row => (row.Text(0), row.Text(1), row.Text(2), row.Number(3) != 0), cancel)
            .ConfigureAwait(false))[0];
        if (volume.StartsWith(MessageSql.Volume, StringComparison.Ordinal) && volume.Trim() != MessageSql.Volume)
        {
            return Fingerprint.Of(identity, Start, volume.Trim());
        }

        bool isHere = machine.Length == 0 && address is [var host, ..] && ProgramDatabases.IsLocal(host);
        return Fingerprint.Of(
            identity, Start, string.Join('/', [isHere ? Dns.GetHostName() : machine, directory, .. address]));
    }

    /// <inheritdoc cref="StoreSql.KeepOriginAsync"/>
    public Task KeepOriginAsync(DbConnection connection, CancellationToken cancel) =>
        store.KeepOriginAsync(connection, _sql.Outbox, _sql.Servers, cancel);

    public Task<List<OutboxServer>> ListAsync(DbConnection connection, CancellationToken cancel) => Sql.RowsAsync(
        connection, $"SELECT origin, beat, successor FROM {_sql.Servers} WHERE {outbox.Own} AND origin <> ''",
        row => new OutboxServer(row.Text(0), row.Number(1), row.Text(2)), cancel);

    /// <summary>
    /// Adds the row of an origin, unless it exists. The empty origin adds the row of the sender's lock.
    /// </summary>
    public async Task AddAsync(DbConnection connection, string origin, CancellationToken cancel)
    {
        // MySQL's INSERT would wait for the process that holds the lock.
        Parameter[] parameters = [new("origin", origin)];
        if (await MessageSql.NumbersAsync(
            connection, $"SELECT 1 FROM {_sql.Servers} WHERE {outbox.Own} AND origin = @origin", parameters, cancel)
            .ConfigureAwait(false) is [])
        {
            await MessageSql.NumbersAsync(
                connection,
                $"INSERT INTO {_sql.Servers} (application, origin, beat) VALUES ('{outbox.Application}', @origin, 0) "
                + _sql.UnlessPresent("beat"), parameters, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Raises an origin's heartbeat to the time <paramref name="next"/>. Returns false if the row lacks the heartbeat
    /// <paramref name="last"/>.
    /// </summary>
    public async Task<bool> TryBeatAsync(
        DbConnection connection, string origin, long last, long next, CancellationToken cancel) =>
        await Sql.ExecuteAsync(
            connection,
            $"UPDATE {_sql.Servers} SET beat = GREATEST(beat + 1, {next}) "
            + $"WHERE {outbox.Own} AND origin = '{origin}' AND beat >= {last}", cancel).ConfigureAwait(false) > 0;

    /// <summary>
    /// Lets the database with the origin <paramref name="successor"/> send the messages of <paramref name="origin"/>.
    /// </summary>
    public Task SetSuccessorAsync(DbConnection connection, string origin, string successor, CancellationToken cancel) =>
        MessageSql.NumbersAsync(
            connection, $"UPDATE {_sql.Servers} SET successor = @successor WHERE {outbox.Own} AND origin = @origin",
            [new("origin", origin), new("successor", successor)], cancel);
}

/// <summary>A row of <see cref="OutboxServers"/>.</summary>
internal sealed record OutboxServer(string Origin, long Beat, string Successor)
{
    /// <summary>
    /// True unless the database with the origin <paramref name="current"/> may send a message of
    /// <paramref name="origin"/>.
    /// </summary>
    public static bool IsHeld(string origin, string current, IEnumerable<OutboxServer> servers) =>
        origin != current && !Fingerprint.AreSame(origin, current) && !servers.Any(
            one => Fingerprint.AreSame(one.Origin, origin) && Fingerprint.AreSame(one.Successor, current));
}
