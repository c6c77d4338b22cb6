using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// A session gives up its prepared branch in two steps. The server releases the name when the session ends or is reset.
/// InnoDB releases the transaction only when the connection is freed. In between, another session's XA COMMIT or XA
/// ROLLBACK reports success and removes the name, but the transaction stays prepared. MariaDB's sql/xa.cc shows that.
/// </summary>
internal static partial class InnoDbHandover
{
    private const int NoProcessPrivilege = 1227;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LastPause = TimeSpan.FromMilliseconds(64);

    /// <summary>
    /// Call it before finishing a branch that a scan has shown. InnoDB does not show the names of its transactions, so
    /// this waits briefly for all prepared ones that still have a session.
    /// </summary>
    /// <returns>False if the branch cannot have been released.</returns>
    /// <exception cref="ExplainedException">A session that may hold the branch is ending.</exception>
    public static async Task<bool> IsCompleteAsync(DbConnection connection, CancellationToken cancel)
    {
        List<Prepared> all = await ReadAsync(connection, cancel).ConfigureAwait(false);
        List<Prepared> attached = all.FindAll(static one => !one.IsReleased);
        if (attached is [] || attached.Exists(one => one.Session == DriverTraits.BackendOf(connection)))
        {
            return true;
        }

        for (TimeSpan pause = FirstPause; attached.Count > 0 && pause <= LastPause; pause *= 2)
        {
            await Task.Delay(pause, TimeProvider.System, cancel).ConfigureAwait(false);
            all = await ReadAsync(connection, cancel).ConfigureAwait(false);
            attached = [.. attached.Intersect(all)];
        }

        if (attached is [])
        {
            return true;
        }

        // A session that keeps its own branch for long must not hold up the recovery of all others.
        string sessions = string.Join(',', attached.Select(static one => one.Session));
        List<long> live = await Sql.RowsAsync(
            connection,
            $"SELECT COUNT(*) FROM information_schema.processlist WHERE id IN ({sessions}) AND command <> 'Killed'",
            static row => row.Number(0), cancel).ConfigureAwait(false);
        return live[0] == attached.Count ? all.Exists(static one => one.IsReleased) : throw new ExplainedException(
            RefusalCode.RetryLater, "A session with a prepared branch is ending, and InnoDB has not released it yet.");
    }

    /// <summary>
    /// Reads the prepared transactions from the InnoDB monitor, whose output is current. The table innodb_trx is a
    /// cache, which may be stale.
    /// </summary>
    private static async Task<List<Prepared>> ReadAsync(DbConnection connection, CancellationToken cancel)
    {
        try
        {
            List<string> status = await Sql.RowsAsync(
                connection, "SHOW ENGINE INNODB STATUS", static row => row.Text(2), cancel).ConfigureAwait(false);
            return [.. PreparedTransaction().Matches(string.Concat(status)).Select(static found => new Prepared(
                found.Groups["id"].Value,
                found.Groups["session"] is { Success: true } session
                    ? long.Parse(session.ValueSpan, CultureInfo.InvariantCulture)
                    : 0))];
        }
        catch (DbException e) when (DriverTraits.NumberOf(e) == NoProcessPrivilege)
        {
            return []; // a manager's user has the privilege, because the registration checks it
        }
    }

    [GeneratedRegex(
        @"^---TRANSACTION (?<id>[^,\n]+), ACTIVE \(PREPARED\)"
        + @"((.*\n(?!---)){1,4}?(MariaDB|MySQL) thread id (?<session>\d{1,18}),)?",
        RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex PreparedTransaction();

    private sealed record Prepared(string Id, long Session)
    {
        public bool IsReleased => Session == 0;
    }
}
