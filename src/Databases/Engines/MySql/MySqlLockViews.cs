using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

/// <summary>
/// Reads InnoDB's lock waits. These servers cannot list named locks, so a second connection publishes bytes in the text
/// of a sleeping statement, which other processes find in the process list.
/// </summary>
internal sealed class MySqlLockViews(DbConnection connection, DriverPool pool, bool isMariaDb) : ILockViews
{
    private const string Prefix = "ccr-waits-1 ";

    // Each LIMIT overrides sql_select_limit.
    private const string MySqlWaits = """
        SELECT CONCAT(w.trx_mysql_thread_id, ':', w.trx_id), CONCAT(h.trx_mysql_thread_id, ':', h.trx_id)
        FROM performance_schema.data_lock_waits l
        JOIN information_schema.innodb_trx w ON w.trx_id = l.requesting_engine_transaction_id
        JOIN information_schema.innodb_trx h ON h.trx_id = l.blocking_engine_transaction_id
        LIMIT 1000000
        """;

    // MariaDB shows the ID 0 for every transaction that has only read. Such a holder is identified only if no other
    // reader of this database has had locks since the wait began.
    private const string MariaDbWaits = """
        SELECT CONCAT(w.trx_mysql_thread_id, ':', w.trx_id), CONCAT(MIN(h.trx_mysql_thread_id), ':', h.trx_id)
        FROM information_schema.innodb_lock_waits l
        JOIN information_schema.innodb_trx w
            ON w.trx_id = l.requesting_trx_id AND w.trx_requested_lock_id = l.requested_lock_id
        JOIN information_schema.innodb_trx h
            ON h.trx_id = l.blocking_trx_id AND h.trx_mysql_thread_id <> w.trx_mysql_thread_id
        WHERE h.trx_id <> 0 OR (h.trx_lock_structs > 0 AND h.trx_started <= w.trx_wait_started
            AND h.trx_mysql_thread_id NOT IN (SELECT id FROM information_schema.processlist WHERE db <> DATABASE()))
        GROUP BY w.trx_mysql_thread_id, w.trx_id, h.trx_id
        HAVING COUNT(DISTINCT h.trx_mysql_thread_id) = 1
        LIMIT 1000000
        """;

    private const string Statements = $"""
        SELECT id, info FROM information_schema.processlist
        WHERE db <=> DATABASE() AND info LIKE 'DO ''{Prefix}%' LIMIT 1000
        """;

    private readonly Lock _lock = new();
    private Task? _publishing;
    private byte[] _content = [];
    private volatile int _publisher;

    public bool IsCached => true;

    public Task<List<LockWait>> ReadWaitsAsync(int[] waitingTwice) => Sql.RowsAsync(
        connection, isMariaDb ? MariaDbWaits : MySqlWaits, static row => new LockWait(row.Text(0), row.Text(1)),
        default);

    public async Task<IEnumerable<byte[]>> ReadPublishedAsync()
    {
        if (_publishing is { IsFaulted: true } failed)
        {
            await failed.ConfigureAwait(false); // the observer reconnects
        }

        return await Sql.RowsAsync(
            connection, Statements, row => row.Number(0) == _publisher ? [] : Decode(row.Text(1)), default)
            .ConfigureAwait(false);
    }

    public Task PublishAsync(byte[] content)
    {
        lock (_lock)
        {
            _content = content;
            _publishing ??= content is [] ? null : Task.Run(RepeatAsync);
        }

        return Task.CompletedTask;
    }

    public Task CancelAsync(int backend) =>
        Sql.ExecuteAsync(connection, string.Create(CultureInfo.InvariantCulture, $"KILL QUERY {backend}"), default);

    public Task TerminateAsync(int backend) => MySqlDialect.Instance.EndBackendAsync(connection, backend);

    public async ValueTask DisposeAsync()
    {
        await PublishAsync([]).ConfigureAwait(false);
        await connection.DisposeAsync().ConfigureAwait(false);
    }

    private static byte[] Decode(string statement)
    {
        byte[] content = new byte[statement.Length];
        return statement.Split('\'') is [_, string text, _]
            && Convert.TryFromBase64String(text[Prefix.Length..], content, out int length)
                ? content[..length]
                : [];
    }

    private async Task RepeatAsync()
    {
        DbConnection second = await pool.OpenUnpooledAsync(default).ConfigureAwait(false);
        await using (second.ConfigureAwait(false))
        {
            _publisher = DriverTraits.BackendOf(second);
            while (NextStatement() is { } statement)
            {
                await Sql.ExecuteAsync(second, statement, default).ConfigureAwait(false);
            }
        }
    }

    private string? NextStatement()
    {
        lock (_lock)
        {
            _publishing = _content is [] ? null : _publishing;
            return _content is [] ? null : $"DO '{Prefix}{Convert.ToBase64String(_content)}', SLEEP(0.11)";
        }
    }
}
