using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Text;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// The decisions in a database with a <see cref="DecisionDialect"/> (ADR 0035). No error code is interpreted: only a
/// row that was read, or an abort marker that was committed, gives an outcome. Methods throw what the driver throws.
/// </summary>
internal sealed partial class OutcomeTable(XaDatabase database, DecisionDialect dialect)
{
    /// <summary>
    /// The first 20 bits of the number of every one-phase database. Another table format needs another mark.
    /// </summary>
    private const ulong Mark = 0x1F5E1;
    private const int RandomBits = 44, DeletedAtOnce = 500, StatementSeconds = 5;

    private static readonly TimeSpan UseTimeout = TimeSpan.FromSeconds(8);

    public string Name => database.Name;

    public bool IsReadOnly => database.IsReadOnly;

    public DecisionDialect Dialect => dialect;

    /// <summary>The branch of this process that took the only write lock last. It may have lost that lock.</summary>
    public XaBranch? Writer { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    private OnePhaseSql Statements { get; } = new(dialect);

    private long UnixSeconds => database.Time.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>
    /// True for the branches that a one-phase database decides. It is also true for the branches of about one other
    /// decider in a million.
    /// </summary>
    public static bool MayDecide(DecisionPlace? place) => MayDecide(place?.Decider ?? 0);

    public static bool MayDecide(ulong number) => number >> RandomBits == Mark;

    /// <summary>
    /// Gets the outcome from the database that has the branch's number. Returns null and a reason if no database gives
    /// an outcome.
    /// </summary>
    public static async Task<(bool? Commits, string WhyNot)> AskAsync(
        IEnumerable<OutcomeTable> tables, DecisionPlace place, CancellationToken cancel)
    {
        string why = $"a one-phase database decides it under the key {place.Action:N}, and this process cannot reach "
            + "that database. Run the application with it. For SQLite, another file of the same name will not do.";
        foreach (OutcomeTable table in tables)
        {
            try
            {
                if (await table.SettleAsync(place.Action, place.Decider, cancel).ConfigureAwait(false) is { } commits)
                {
                    return (commits, "");
                }
            }
            catch (Exception e) when (!cancel.IsCancellationRequested)
            {
                why = $"{why} {table.Name} gives no answer: {e.Message}";
            }
        }

        return (null, why);
    }

    public string DecisionOf(Guid action, ulong number) => Statements.Decide(action, number, true, UnixSeconds);

    /// <summary>
    /// Returns the decision, which is a rollback if there was none. Returns null if this database does not have the
    /// number.
    /// </summary>
    /// <exception cref="IOException">The database is a copy, which may lack the decision.</exception>
    public async Task<bool?> SettleAsync(Guid action, ulong number, CancellationToken cancel)
    {
        // Branches are prepared while their deciding transaction holds the write lock. So another holder proves that
        // the deciding transaction has ended. An abort marker would wait for that holder, which may in turn wait for
        // the prepared branch.
        bool hasEnded = Writer is { } writer && DecisionTable.KeyOf(writer.Name) != action
            && await Task.Run(writer.Local!.HoldsWriteLock, cancel).WaitAsync(UseTimeout, database.Time, cancel)
                .ConfigureAwait(false);
        (bool isDecider, bool? commits) = await UseAsync(BranchMode.ReadOnly, ReadAsync, cancel).ConfigureAwait(false);
        return !isDecider ? null
            : commits is not null || hasEnded ? commits == true
            : await UseAsync(BranchMode.ReadWrite, WriteAbortMarkerAsync, cancel).ConfigureAwait(false);

        async Task<(bool, bool?)> ReadAsync(DbConnection connection, CancellationToken deadline)
        {
            if (await QueryIfSetUpAsync(connection, Statements.ReadOrigin(number), deadline).ConfigureAwait(false)
                is not [string origin])
            {
                return (false, null);
            }

            // A commit is true in every copy.
            List<string> rows = await QueryAsync(connection, Statements.Read(action), deadline).ConfigureAwait(false);
            return rows is [string row] ? (true, row == "1")
                : await IsOriginalAsync(connection, number, origin, deadline).ConfigureAwait(false) ? (true, null)
                : throw new IOException("It has been copied or moved, and may lack the decision.");
        }

        async Task<bool?> WriteAbortMarkerAsync(DbConnection connection, CancellationToken deadline)
        {
            (bool isSame, bool? found) = await ReadAsync(connection, deadline).ConfigureAwait(false);
            if (!isSame || found is not null)
            {
                return found; // this connection may lead elsewhere
            }

            try
            {
                await WriteAsync(connection, Statements.Decide(action, number, false, UnixSeconds), deadline)
                    .ConfigureAwait(false);
                return false;
            }
            catch (DbException e)
            {
                // Firebird also reports a duplicate key for a row that is not committed.
                return (await ReadAsync(connection, deadline).ConfigureAwait(false)).Item2
                    ?? throw new IOException($"The deciding transaction may still be open. {e.Message}", e);
            }
        }
    }

    /// <summary>The old commit decisions of a log. Call it before the scans that show which are still needed.</summary>
    public async Task<Guid[]> ReadOldAsync(ulong logHash, CancellationToken cancel)
    {
        string query = Statements.ReadOld(logHash, UnixSeconds - (long)DecisionTable.Kept.TotalSeconds);
        return _state is not { Number: not 0 } ? [] :
        [
            .. (await UseAsync(BranchMode.ReadOnly, (c, deadline) => QueryIfSetUpAsync(c, query, deadline), cancel)
                .ConfigureAwait(false)).Select(Guid.Parse),
        ];
    }

    /// <summary>
    /// Deletes commit decisions. Abort markers are never deleted, because no portable query shows that their
    /// transactions have ended.
    /// </summary>
    public async Task<int> DeleteAsync(IEnumerable<Guid> actions, CancellationToken cancel)
    {
        int deleted = 0;
        foreach (Guid[] some in actions.Chunk(DeletedAtOnce))
        {
            await UseAsync(
                    BranchMode.ReadWrite, (c, deadline) => WriteAsync(c, Statements.Delete(some), deadline), cancel)
                .ConfigureAwait(false);
            deleted += some.Length;
        }

        return deleted;
    }

    /// <summary>True if the database has every decision that was committed under the number.</summary>
    private async Task<bool> IsOriginalAsync(
        DbConnection connection, ulong number, string origin, CancellationToken cancel)
    {
        bool hasOrigin = origin == await OriginAsync(connection, cancel).ConfigureAwait(false);
        return await StoredForkAsync(connection, number, cancel).ConfigureAwait(false) is { } stored
            ? (await dialect.ReadForkAsync(connection, cancel).ConfigureAwait(false))?.Continues(stored, hasOrigin)
                == true
            : hasOrigin;
    }

    private async Task<RecoveryFork?> StoredForkAsync(
        DbConnection connection, ulong number, CancellationToken cancel) =>
        dialect.HasForks
        && await QueryAsync(connection, Statements.ReadOrigin(RecoveryFork.KeyOf(number)), cancel)
            .ConfigureAwait(false) is [string text]
            ? new RecoveryFork(text)
            : null;

    private async Task<string> OriginAsync(DbConnection connection, CancellationToken cancel) => StableHash
        .Of64(Encoding.UTF8.GetBytes(await dialect.IdentifyAsync(connection, cancel).ConfigureAwait(false)))
        .ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>
    /// Runs work on a connection, on another thread and with a timeout, because some drivers block and ignore the
    /// token.
    /// </summary>
    private Task<T> UseAsync<T>(
        BranchMode mode, Func<DbConnection, CancellationToken, Task<T>> use, CancellationToken cancel)
    {
        return DetachedTask.Run(RunAsync).WaitAsync(UseTimeout, database.Time, cancel);

        async Task<T> RunAsync()
        {
            using Deadline deadline = new(UseTimeout, database.Time, cancel);

            // A branch that has lost the write lock keeps its place in the queue, and may be waiting for recovery.
            (DbConnection connection, PoolTicket? ticket) =
                dialect.HasOneWriter && mode == BranchMode.ReadWrite && Writer?.Local!.HoldsWriteLock() != false
                ? await database.Pool.OpenAsync(new object(), deadline.Token).ConfigureAwait(false)
                : (await database.Pool.Driver.OpenUnpooledAsync(deadline.Token).ConfigureAwait(false), null!);
            bool isClean = false;
            try
            {
                T result = await use(connection, deadline.Token).ConfigureAwait(false);
                isClean = true;
                return result;
            }
            finally
            {
                await (ticket?.ReturnAsync(connection, isClean).AsTask() ?? connection.DisposeAsync().AsTask())
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Runs a query, or returns no rows if Ccr's tables are missing. A new database gets them only at its first
    /// transaction.
    /// </summary>
    private async Task<List<string>> QueryIfSetUpAsync(DbConnection connection, string sql, CancellationToken cancel) =>
        dialect.OwnTableQuery is { } tables && await QueryAsync(connection, tables, cancel).ConfigureAwait(false) is []
            ? []
            : await QueryAsync(connection, sql, cancel).ConfigureAwait(false);

    private Task<List<string>> QueryAsync(DbConnection connection, string sql, CancellationToken cancel) =>
        ExecuteAsync(connection, sql, BranchMode.ReadOnly, cancel);

    private Task<List<string>> WriteAsync(DbConnection connection, string sql, CancellationToken cancel) =>
        ExecuteAsync(connection, sql, BranchMode.ReadWrite, cancel);

    /// <summary>
    /// Runs a statement in a transaction of its own, because a pooled session may keep its last isolation level.
    /// </summary>
    private async Task<List<string>> ExecuteAsync(
        DbConnection connection, string sql, BranchMode mode, CancellationToken cancel)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        DbTransaction transaction =
            await dialect.BeginAsync(connection, IsolationLevel.ReadCommitted, mode, cancel).ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            using DbCommand command = Sql.CommandOf(connection, sql);
            (command.Transaction, command.CommandTimeout) = (transaction, StatementSeconds);
            if (mode == BranchMode.ReadWrite)
            {
                await DriverSpans.StartOwn(command, cancel, static (own, stop) => own.ExecuteNonQueryAsync(stop))
                    .ConfigureAwait(false);
                await transaction.CommitAsync(CancellationToken.None).ConfigureAwait(false);
                return [];
            }

            List<string> rows = [];
            using DbDataReader reader = await command.ExecuteReaderAsync(cancel).ConfigureAwait(false);
            while (await reader.ReadAsync(cancel).ConfigureAwait(false))
            {
                rows.Add(reader.Text(0).Trim());
            }

            return rows;
        }
    }
}
