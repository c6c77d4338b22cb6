using System.Data;
using System.Data.Common;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

// A session whose name is the program's own shows its process's tag as a shared advisory lock (ADR 0021).
public sealed partial class PostgreSqlDialect
{
    /// <summary>The name of a session in pg_stat_activity, without the address that a pooler may append.</summary>
    internal const string SessionName = "split_part(application_name, ' - ', 1)";

    /// <summary>The tag at the end of that name.</summary>
    internal const string SessionTag = $"right({SessionName}, 16)";

    /// <summary>Queries the backends that hold the lock of one of these tags.</summary>
    internal static string TaggedBackends(string tags) => $"""
        SELECT pid FROM pg_catalog.pg_locks WHERE locktype = 'advisory' AND objsubid = 1
            AND lpad(to_hex(classid::bigint), 8, '0') || lpad(to_hex(objid::bigint), 8, '0') IN ({tags})
        """;

    /// <summary>
    /// Takes the tag as a session lock before BEGIN, because a query in the transaction would fix its snapshot.
    /// </summary>
    internal override ValueTask<DbTransaction?> BeginTaggedAsync(
        DbConnection connection, string branch, IsolationLevel isolation, BranchMode mode, string? tag,
        CancellationToken cancel) =>
        NeedsLock(connection, tag) && Locking("lock", tag!) is var query
        && !DriverTraits.TrySendWithNext(connection, query)
            ? BeginAfterAsync(query, connection, isolation, mode, cancel)
            : BeginOwnAsync(connection, isolation, mode, cancel);

    private async ValueTask<DbTransaction?> BeginAfterAsync(
        string query, DbConnection connection, IsolationLevel isolation, BranchMode mode, CancellationToken cancel)
    {
        await Sql.ExecuteAsync(connection, query, cancel).ConfigureAwait(false);
        return await BeginOwnAsync(connection, isolation, mode, cancel).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends the lock only with a statement that fixes the snapshot anyway. SET and LOCK do not fix it.
    /// </summary>
    bool ISessionDialect.TagTransaction(DbConnection connection, string tag, SqlScript next) =>
        !NeedsLock(connection, tag)
        || (SqlVerbs.VerbOf(next.First).IsAny("SELECT", "INSERT", "UPDATE", "DELETE", "MERGE", "WITH", "CALL", "DO")
            && DriverTraits.TrySendWithNext(connection, Locking("xact_lock", tag)));

    private static bool NeedsLock(DbConnection connection, string? tag) =>
        tag is not null && !connection.ConnectionString.Contains(tag, StringComparison.Ordinal);

    private static string Locking(string kind, string tag) =>
        $"SELECT WHERE NOT pg_catalog.pg_try_advisory_{kind}_shared(x'{tag}'::bigint)";
}
