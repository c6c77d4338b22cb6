using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The statements that pause commits for a snapshot (ADR 0039). The server must end each wait and each lock by itself,
/// because the client may freeze at any point.
/// </summary>
internal abstract class SnapshotSql
{
    /// <summary>How long a pause waits for those of other processes, and for autovacuum.</summary>
    public const int QueueSeconds = 5;

    /// <summary>
    /// The server ends a session after this idle time. The first value applies while commits are paused, and the second
    /// at other times.
    /// </summary>
    protected const int PausedIdleSeconds = 1, IdleSeconds = 20;

    /// <summary>Marks the transaction that has the snapshot.</summary>
    protected const string Savepoint = "SAVEPOINT ccr_snapshot";

    public abstract string Decisions { get; }

    /// <summary>Returns the user as a GRANT names it.</summary>
    public abstract string User { get; }

    /// <summary>True if planning the queries of an attempt takes longer than running them.</summary>
    public virtual bool GainsFromPreparing => false;

    /// <summary>
    /// The statement that lets commits continue. It fails if the server has already released the locks.
    /// </summary>
    public abstract string Unlock { get; }

    /// <summary>Lets the next process pause commits.</summary>
    public abstract string LeaveQueue { get; }

    /// <summary>Returns the ID of a snapshot that other sessions can import. Null if the server has none.</summary>
    public virtual string? Export => null;

    /// <summary>
    /// Returns "session", the name, the state and the last activity of each session whose name may be Ccr's. Null if
    /// sessions have no names.
    /// </summary>
    public virtual string? NamedSessions => null;

    /// <summary>Returns "live" or "expired", and the key, of each <see cref="ProcessMark"/>.</summary>
    public string Marks =>
        $"SELECT CASE WHEN {IsYoungerThan(ProcessMark.LiveSeconds)} THEN 'live' ELSE 'expired' END, concat(action, '') "
        + $"FROM {Decisions} WHERE {ProcessMark.Rows}";

    /// <summary>
    /// Returns "commit" and the log of each recent commit that is not of one of the paused logs. A commit's key begins
    /// with its log. It also returns "list" and the log identity of each row of a list of databases, which is
    /// in the next six bytes. The ranges between the paused logs keep it from reading the application's own decisions.
    /// </summary>
    public string OtherDecisions(IEnumerable<ulong> paused, int recentSeconds)
    {
        (Guid First, Guid Last)[] own = [.. paused.Order().Select(AssistedName.RangeOf)];
        IEnumerable<string> gaps = own.Select(one => one.Last).Prepend(Guid.Empty)
            .Zip(own.Select(one => one.First).Append(Guid.AllBitsSet))
            .Select(gap => $"(action > '{gap.First}' AND action < '{gap.Second}')");
        return "SELECT DISTINCT CASE WHEN committed THEN 'commit' ELSE 'list' END, "
            + "CASE WHEN committed THEN substr(concat(action, ''), 1, 13) ELSE substr(concat(action, ''), 15, 14) END "
            + $"FROM {Decisions} WHERE ({string.Join(" OR ", gaps)}) "
            + $"AND (NOT committed OR {IsYoungerThan(recentSeconds)})";
    }

    /// <summary>True if <see cref="Decisions"/> exists, and the user may read it. It fails no transaction.</summary>
    public abstract Task<bool> MayReadDecisionsAsync(DbConnection connection);

    public abstract CommitWatch NewWatch();

    /// <summary>Gives a read-only transaction at REPEATABLE READ a snapshot, and lets it idle.</summary>
    /// <remarks>The statements return at most one value, which <see cref="CheckSnapshotAsync"/> gets.</remarks>
    /// <param name="connection">The connection that has the transaction.</param>
    /// <param name="exported">The result of <see cref="Export"/>. Without it, the snapshot is a new one.</param>
    /// <param name="idleSeconds">The longest time that a report may take. 0 is no limit.</param>
    public abstract string TakeSnapshot(DbConnection connection, string? exported, int idleSeconds);

    /// <summary>
    /// Returns a table that the transaction has read, and whose rows its snapshot may lack. It throws unless the
    /// transaction is still the one of <see cref="TakeSnapshot"/>.
    /// </summary>
    public abstract Task<string?> CheckSnapshotAsync(DbConnection connection, string taken, CancellationToken cancel);

    /// <summary>Lets a transaction continue with its snapshot after an error.</summary>
    public static string Resume => $"ROLLBACK TO {Savepoint}";

    /// <summary>True for the error of a query whose table is newer than its snapshot.</summary>
    public virtual bool IsOfRewrittenTable(DbException error) => false;

    /// <summary>
    /// Returns a query for the oldest holder of a lock that a pause waits for. Null if the server does not report
    /// holders.
    /// </summary>
    /// <param name="tables">The tables that could not be locked.</param>
    /// <param name="isQueue">True for the lock of <see cref="EnterQueueAsync"/>.</param>
    public virtual string? Blocker(string[] tables, bool isQueue) => null;

    /// <summary>
    /// False behind a pooler, where a session with this process's tag may just have served another process.
    /// </summary>
    public virtual Task<bool> IsDirectAsync(DbConnection connection, CancellationToken cancel) => Task.FromResult(true);

    /// <summary>Returns the tables among <paramref name="tables"/> that exist, in the given order.</summary>
    public abstract Task<string[]> ExistingAsync(DbConnection connection, string[] tables, bool prepares = false);

    /// <summary>
    /// Keeps a pooler's session for the queries of a pause. Each of them sees the latest commits. The result is that of
    /// <see cref="ExistingAsync"/>.
    /// </summary>
    public abstract Task<string[]> BeginQueriesAsync(DbConnection connection, string[] tables, bool prepares);

    /// <summary>Waits until no other process pauses the commits of this database. It delays no writer.</summary>
    public abstract Task EnterQueueAsync(DbConnection connection, string[] tables);

    /// <summary>Waits for the transactions that have written to the tables, and makes later ones wait.</summary>
    public abstract string Lock(string[] tables);

    /// <summary>The statements that give the missing privilege. Null for any other error.</summary>
    public abstract string? GrantFor(DbException error, string database, string user, string[] tables);

    /// <summary>A condition for a row of <see cref="Decisions"/>.</summary>
    protected abstract string IsYoungerThan(int seconds);
}
