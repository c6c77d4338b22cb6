using System.Data.Common;
using Ccr.Ccrctl.Store;
using Ccr.Databases.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Messages;

/// <summary>One application's outbox as an operator sees it. It needs no running replica.</summary>
internal sealed class StoredOutbox
{
    /// <summary>The transaction of a younger message may be committing right now.</summary>
    private const int UnconfirmedMs = 10_000;

    private const string Mark = $" {OutboxAction.Released}";

    private const string IsDelayed = $"(NOT dead AND error LIKE '{OutboxTable.TryLater}%')";

    private readonly ReadOnlyDatabase _database;
    private readonly OutboxTable _table;
    private readonly OutboxServers _servers;
    private readonly MessageSql _sql;

    /// <summary>The broker's table, and the job queue if the database has one.</summary>
    private OutboxTable[] _tables = [];
    private string _origin = "";
    private string[] _held = [];
    private List<OutboxServer> _known = [];

    private StoredOutbox(ReadOnlyDatabase database, string application)
    {
        (_database, _sql) = (database, database.Kind.Messages!);
        _table = new OutboxTable(_sql, application);
        _servers = new OutboxServers(_table, database.Kind.Store!);
    }

    public string Application => _table.Application;

    public bool HasJobs => _tables.Length > 1;

    public OutboxCounts Counts { get; private set; } = null!;

    /// <summary>How many older messages have no recorded proof that their commit has finished.</summary>
    public long Unconfirmed { get; private set; }

    /// <summary>The messages that are not due yet, and the compensations of transactions that may still run.</summary>
    public long Scheduled { get; private set; }

    private string IsHeld => OutboxTable.HasOrigin(_held);

    private string IsUnconfirmed => $"(NOT dead AND NOT {IsHeld} AND action <> '' AND action NOT LIKE '%{Mark}' "
        + $"AND {_sql.AgeMs("created_at")} >= {UnconfirmedMs})";

    /// <summary>The applications that have an outbox in a database. Null if it lacks the tables.</summary>
    public static Task<List<string>?> ApplicationsAsync(ReadOnlyDatabase database, CancellationToken cancel) =>
        database.ReadAsync(
            async connection => database.Kind.Messages is { } sql
                && await sql.OutboxTables.ExistAsync(connection, cancel)
                ? (await Sql.RowsAsync(
                    connection, $"SELECT DISTINCT application FROM {sql.Servers} ORDER BY 1", row => row.Text(0),
                    cancel)).FindAll(OutboxTable.IsPlain)
                : null,
            cancel);

    public static async Task<StoredOutbox> ReadAsync(
        ReadOnlyDatabase database, string application, CancellationToken cancel)
    {
        StoredOutbox outbox = new(database, application);
        outbox.Counts = await database.AskAsync(connection => outbox.CountAsync(connection, cancel), cancel);
        return outbox;
    }

    /// <summary>The outboxes in a database, or the one of an application.</summary>
    public static async Task<List<StoredOutbox>> ReadAllAsync(
        ReadOnlyDatabase database, string? application, CancellationToken cancel)
    {
        List<string> names = await ApplicationsAsync(database, cancel) ?? throw new CommandFailedException(
            ExitCodes.Refused, $"The database {database.Name} has no outbox. Name the one of AddOutbox.");
        if (application is not null && !names.Contains(application))
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"'{application}' has no outbox here. These have one: {string.Join(", ", names)}.");
        }

        List<StoredOutbox> outboxes = [];
        foreach (string name in application is null ? names : [application])
        {
            outboxes.Add(await ReadAsync(database, name, cancel));
        }

        return outboxes;
    }

    /// <summary>The oldest dead letters and held messages, and after them the delayed and unconfirmed ones.</summary>
    public async Task<List<StuckMessage>> ListAsync(int limit, CancellationToken cancel)
    {
        List<StuckMessage> messages = [];
        foreach (OutboxTable table in _tables)
        {
            messages.AddRange(await _database.ReadAsync(
                connection => Sql.RowsAsync(
                    connection,
                    $"SELECT id, {IsHeld}, destination, message_key, {_sql.AgeMs("created_at")}, attempts, error, "
                    + $"octet_length(body), dead, {IsDelayed} FROM {table.Name} WHERE {table.Pending} AND (dead "
                    + $"OR {IsHeld} OR {IsDelayed} OR {IsUnconfirmed}) ORDER BY (dead OR {IsHeld}) DESC, seq "
                    + $"LIMIT {limit}",
                    StuckMessageOf, cancel),
                cancel));
        }

        return [.. messages.OrderBy(one => one.State is not ("dead" or "held")).Take(limit)];
    }

    /// <summary>Returns how many messages a replica will now try again.</summary>
    public async Task<long> ResendAsync(MessageChoice choice, CancellationToken cancel)
    {
        // These come first, because a held message that is resent must still wait for its proof.
        long count = 0;
        foreach (OutboxTable table in _tables)
        {
            count += choice is { Unconfirmed: false, Ids: [] } ? 0 : await ChangeAsync(
                table, $"{table.Pending} AND {IsUnconfirmed} AND ({choice.Unconfirmed} OR {choice.HasId})",
                choice.Parameters,
                rows => $"UPDATE {table.ByNumber} SET action = concat(action, '{Mark}') WHERE {rows}", cancel);
            count += await ChangeAsync(
                table, Chosen(choice with { Held = false }), choice.Parameters,
                rows => $"UPDATE {table.ByNumber} SET {table.Revival}, origin = '{_origin}' WHERE {rows}", cancel);
        }

        return count + (!choice.Held ? 0 : await _database.WriteAsync(ReleaseAsync, cancel));

        // By their origins, so that it also covers messages whose transactions are still prepared.
        async Task<long> ReleaseAsync(DbConnection connection)
        {
            foreach (string origin in _held.Union(_known.Select(one => one.Origin)).Where(one => one != _origin))
            {
                await _servers.AddAsync(connection, origin, cancel);
                await _servers.SetSuccessorAsync(connection, origin, _origin, cancel);
            }

            return Counts.Held;
        }
    }

    /// <summary>Returns how many messages were deleted.</summary>
    public async Task<long> DiscardAsync(MessageChoice choice, CancellationToken cancel)
    {
        long count = 0;
        foreach (OutboxTable table in _tables)
        {
            // After damage, only an operator knows whether a call should be undone.
            string ofDamage = table is not JobTable ? ""
                : $" OR (compensates AND {table.Pending} AND {IsUnconfirmed} AND {choice.HasId})";
            count += await ChangeAsync(
                table, Chosen(choice) + ofDamage, choice.Parameters, rows => _sql.Delete(table.Name, rows), cancel);
        }

        return count;
    }

    private string Chosen(MessageChoice choice) =>
        $"({choice.Dead} AND dead AND NOT {IsHeld}) OR ({choice.Held} AND {IsHeld})"
        + $" OR ((dead OR {IsHeld} OR {IsDelayed}) AND {choice.HasId})";

    private StuckMessage StuckMessageOf(DbDataReader row) => new(
        Application, MessageSql.TextOf(row, 0)!,
        row.Number(1) != 0 ? "held" : row.Number(8) != 0 ? "dead" : row.Number(9) != 0 ? "delayed" : "unconfirmed",
        MessageSql.TextOf(row, 2)!, MessageSql.TextOf(row, 3), row.Number(4), row.Number(5),
        MessageSql.TextOf(row, 6), row.Number(7));

    /// <summary>Changes rows by their numbers, so that it waits for no transaction of the application.</summary>
    private async Task<long> ChangeAsync(
        OutboxTable table, string chosen, Parameter[] ids, Func<string, string> change, CancellationToken cancel)
    {
        for ((long count, long after) = (0, 0); ;)
        {
            List<long> page = await _database.WriteAsync(
                async connection =>
                {
                    List<long> rows = await MessageSql.NumbersAsync(
                        connection,
                        $"SELECT seq FROM {table.Name} WHERE {_table.Own} AND seq > {after} AND ({chosen}) "
                        + $"ORDER BY seq LIMIT {OutboxTable.PageRows}", ids, cancel);
                    _ = rows is [] ? 0 : await Sql.ExecuteAsync(connection, change(table.Numbered(rows)), cancel);
                    return rows;
                },
                cancel);
            if (page is [])
            {
                return count;
            }

            (count, after) = (count + page.Count, page[^1]);
        }
    }

    /// <summary>
    /// An operator reaches the server by another address than the application. So the current origin is the one with
    /// this server's identity that had the last heartbeat.
    /// </summary>
    private async Task<OutboxCounts> CountAsync(DbConnection connection, CancellationToken cancel)
    {
        await _sql.OutboxTables.CheckVersionAsync(connection, cancel);
        string identity = Fingerprint.IdentityOf(await _servers.ReadOriginAsync(connection, [], cancel));
        _known = await _servers.ListAsync(connection, cancel);
        _origin = _known.Where(one => Fingerprint.AreSame(one.Origin, identity) && OutboxTable.IsPlain(one.Origin))
            .MaxBy(one => one.Beat)?.Origin ?? identity;
        _tables = await HasJobsAsync(connection, cancel) ? [_table, new JobTable(_sql, Application)] : [_table];
        OutboxCounts counts = OutboxCounts.None;
        (_held, Unconfirmed) = ([], 0);
        foreach (OutboxTable table in _tables)
        {
            // A delayed message of another origin is held too, although it is not counted before it is due.
            List<string> origins = await Sql.RowsAsync(
                connection, $"SELECT DISTINCT origin FROM {table.Name} WHERE {table.Own}", row => row.Text(0), cancel);
            _held = [.. _held.Union(origins.Where(one => OutboxServer.IsHeld(one, _origin, _known)))];
            Unconfirmed += (await MessageSql.NumbersAsync(
                connection, $"SELECT count(*) FROM {table.Name} WHERE {table.Pending} AND {IsUnconfirmed}", [],
                cancel))[0];
            List<OutboxGroup> groups = await table.GroupsAsync(connection, cancel);
            Scheduled = table is not JobTable ? 0 : (await MessageSql.NumbersAsync(
                connection, $"SELECT count(*) FROM {table.Name} WHERE {table.Own} AND NOT ({table.Pending})", [],
                cancel))[0];
            counts = counts.Add(await table.CountAsync(connection, groups, _held.Contains, cancel));
        }

        return counts;
    }

    private async Task<bool> HasJobsAsync(DbConnection connection, CancellationToken cancel)
    {
        if (!await _sql.JobTables.ExistAsync(connection, cancel))
        {
            return false;
        }

        await _sql.JobTables.CheckVersionAsync(connection, cancel);
        return true;
    }
}

/// <summary>The messages that a command is for: some by their IDs, or all in a state.</summary>
internal sealed record MessageChoice(string[] Ids, bool Dead, bool Held, bool Unconfirmed)
{
    public Parameter[] Parameters => [.. Ids.Select((id, index) => new Parameter($"id{index}", id))];

    /// <summary>A condition that uses the <see cref="Parameters"/>.</summary>
    public string HasId => Ids is [] ? "false" : $"id IN ({string.Join(", ", Parameters.Select(id => $"@{id.Name}"))})";
}

/// <summary>A message that may need an operator. Its state is "dead", "held", "delayed" or "unconfirmed".</summary>
internal sealed record StuckMessage(
    string Application, string Id, string State, string Destination, string? Key, long AgeMs, long Attempts,
    string? Error, long Bytes);
