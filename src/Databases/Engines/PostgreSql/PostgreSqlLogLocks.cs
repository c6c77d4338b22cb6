using System.Data.Common;
using System.Globalization;
using System.Text;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>PostgreSQL's advisory locks. A key is a 63-bit hash of the log's identity and the lock's name.</summary>
internal sealed class PostgreSqlLogLocks(DbConnection connection, LogIdentity log, string start) : ILogLocks
{
    public bool HasOwnSession { get; private set; }

    public async Task<string> OpenAsync(CancellationToken cancel)
    {
        HasOwnSession =
            await PostgreSqlDialect.Instance.KeepsStatementsAsync(connection, cancel).ConfigureAwait(false);
        return $"{await Sql.ScalarAsync(connection, "SELECT current_user::text", cancel).ConfigureAwait(false)}";
    }

    public async Task<bool> TryLockForSessionAsync(string name, CancellationToken cancel) => await Sql.ScalarAsync(
        connection, $"SELECT pg_try_advisory_lock_shared({KeyOf(start)}) AND pg_try_advisory_lock({KeyOf(name)})",
        cancel).ConfigureAwait(false) is true;

    public async Task<bool> TryHoldAsync(string name, CancellationToken cancel)
    {
        await Sql.ExecuteAsync(connection, $"BEGIN; SELECT pg_advisory_xact_lock_shared({KeyOf(start)})", cancel)
            .ConfigureAwait(false);
        if (await Sql.ScalarAsync(connection, $"SELECT pg_try_advisory_xact_lock({KeyOf(name)})", cancel)
            .ConfigureAwait(false) is true)
        {
            return true;
        }

        await ReleaseAsync(name, cancel).ConfigureAwait(false);
        return false;
    }

    public Task ReleaseAsync(string name, CancellationToken cancel) => Sql.ExecuteAsync(connection, "ROLLBACK", cancel);

    public Task PulseAsync(string name, CancellationToken cancel) => Sql.ExecuteAsync(
        connection,
        $"SELECT pg_advisory_xact_lock_shared({KeyOf(start)}), pg_advisory_xact_lock_shared({KeyOf(name)}), "
        + $"pg_sleep({ILogLocks.PulseSeconds})", cancel);

    public async Task<IReadOnlyList<string>> HeldByOthersAsync(IReadOnlyList<string> names, CancellationToken cancel)
    {
        // pg_locks is read once, and shows the locks of all databases of the server.
        List<string> held = await Sql.RowsAsync(connection, $"""
            WITH held AS MATERIALIZED (
                SELECT pid, (classid::bigint << 32) | objid::bigint AS key FROM pg_catalog.pg_locks
                WHERE locktype = 'advisory' AND objsubid = 1 AND granted)
            SELECT key FROM held one WHERE key IN ({string.Join(", ", names.Select(KeyOf))})
                AND NOT EXISTS (SELECT FROM held WHERE pid = one.pid AND key = {KeyOf(start)})
            """, row => row.Text(0), cancel).ConfigureAwait(false);
        return [.. names.Where(name => held.Contains(KeyOf(name)))];
    }

    private string KeyOf(string name) =>
        (StableHash.Of64(Encoding.ASCII.GetBytes($"ccr1/{name}/{log}")) >> 1).ToString(CultureInfo.InvariantCulture);
}
