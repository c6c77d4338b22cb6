using System.Data.Common;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The user locks of MySQL and MariaDB. They cannot be shared, so the lock that marks a session has the connection's
/// number in its name. A name has 64 characters at most.
/// </summary>
internal sealed class MySqlLogLocks(DbConnection connection, LogIdentity log, string start) : ILogLocks
{
    public bool HasOwnSession => true;

    private string Mark => $"GET_LOCK({MarkOf("CONNECTION_ID()")}, 0)";

    public Task<string> OpenAsync(CancellationToken cancel) => Task.FromResult("");

    /// <summary>
    /// Takes the session's marker lock again in the same statement, because a proxy may have moved the connection.
    /// </summary>
    public async Task<bool> TryLockForSessionAsync(string name, CancellationToken cancel) =>
        await Sql.RowsAsync(connection, $"SELECT {Mark}, GET_LOCK({NameOf(name)}, 0)", row => row.Number(1), cancel)
            .ConfigureAwait(false) is [1];

    public Task<bool> TryHoldAsync(string name, CancellationToken cancel) => TryLockForSessionAsync(name, cancel);

    public Task ReleaseAsync(string name, CancellationToken cancel) =>
        Sql.ScalarAsync(connection, $"SELECT RELEASE_LOCK({NameOf(name)})", cancel);

    public Task PulseAsync(string name, CancellationToken cancel) => Sql.ScalarAsync(
        connection,
        $"SELECT {Mark}, GET_LOCK({NameOf(name)}, 0), SLEEP({ILogLocks.PulseSeconds}), RELEASE_LOCK({NameOf(name)})",
        cancel);

    public async Task<IReadOnlyList<string>> HeldByOthersAsync(IReadOnlyList<string> names, CancellationToken cancel)
    {
        // A lock that is released in between counts as free: its holder is read before and after the mark.
        IEnumerable<string> tests = names.Select(name => $"IS_USED_LOCK({NameOf(name)})").Select(holder =>
            $"IF({holder} IS NULL, 0, IF(IS_FREE_LOCK({MarkOf($"COALESCE({holder}, 0)")}), {holder} IS NOT NULL, 0))");
        List<string[]> rows = await Sql.RowsAsync(
            connection, $"SELECT {string.Join(", ", tests)}",
            row => names.Where((_, column) => row.Number(column) == 1).ToArray(), cancel).ConfigureAwait(false);
        return rows[0];
    }

    private string NameOf(string name) => $"'ccr1/{log}/{name}'";

    private string MarkOf(string session) => $"CONCAT('ccr1/{start}/', {session})";
}
