using System.Collections.Concurrent;
using System.Data.Common;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;

namespace Ccr.Resources.Xa;

/// <summary>
/// The settings on which a branch's durability depends. They are read with the start of each branch, because SET GLOBAL
/// or a failover behind a proxy can change them.
/// </summary>
/// <param name="Id">The server_id, which differs between a primary and its replicas.</param>
/// <param name="HasBinaryLog">True if log_bin is on.</param>
/// <param name="LossySetting">The setting that lets a crash lose a prepared branch or a commit, or null.</param>
/// <param name="PreparesWithoutReplica">True if commits wait for a replica, and XA PREPARE does not.</param>
internal sealed record ServerSettings(long Id, bool HasBinaryLog, string? LossySetting, bool PreparesWithoutReplica)
{
    /// <summary>An expression that is true for the InnoDB binary log, which MariaDB has since 12.3.</summary>
    public const string HasInnoDbLog = "(0 /*M!120300 + (COALESCE(@@binlog_storage_engine, '') <> '') */)";

    /// <summary>
    /// An expression for sync_binlog. The InnoDB binary log ignores that variable, and is always safe.
    /// </summary>
    public const string SyncsLog = $"IF({HasInnoDbLog}, 1, @@sync_binlog)";

    private const string Common = $"@@server_id, @@log_bin, @@innodb_flush_log_at_trx_commit, {SyncsLog}";

    private static readonly ConditionalWeakTable<DbConnection, ServerSettings> OfBranches = [];
    private static readonly ConcurrentDictionary<string, ServerSettings> Known = [];

    /// <summary>The settings at the start of the connection's branch.</summary>
    public static ServerSettings? Of(DbConnection connection) =>
        OfBranches.TryGetValue(connection, out ServerSettings? settings) ? settings : null;

    /// <summary>
    /// One column for <see cref="KeepFor"/>, which costs the driver less than several. MySQL's XA PREPARE waits at
    /// either wait point.
    /// </summary>
    public static string Column(bool isMariaDb) => isMariaDb
        ? $"CONCAT_WS(' ', {Common}, @@rpl_semi_sync_master_enabled, @@rpl_semi_sync_master_wait_point) AS s"
        : $"CONCAT_WS(' ', {Common}) AS s";

    public static void KeepFor(DbConnection connection, object? column) => OfBranches.AddOrUpdate(
        connection, Known.GetOrAdd(column as string ?? Encoding.ASCII.GetString((byte[])column!), Parse));

    private static ServerSettings Parse(string text)
    {
        string[] values = text.Split(' ');
        bool hasBinaryLog = values[1] is not ("0" or "OFF");
        return new(
            long.Parse(values[0], CultureInfo.InvariantCulture), hasBinaryLog,
            values[2] is not ("1" or "3") ? "innodb_flush_log_at_trx_commit"
            : hasBinaryLog && values[3] != "1" ? "sync_binlog"
            : null,
            hasBinaryLog && values is [_, _, _, _, not ("0" or "OFF"), "AFTER_COMMIT"]);
    }
}
