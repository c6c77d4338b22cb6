using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Reflection;
using System.Runtime.InteropServices;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>Members of Microsoft.Data.Sqlite and SQLitePCLRaw, which Ccr does not reference.</summary>
internal sealed class SqliteDriver
{
    private const int InstructionsPerCheck = 10_000, Busy = 5, Locked = 6;
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(25);

    private static readonly ConcurrentDictionary<Type, SqliteDriver> Known = new();

    private readonly MethodInvoker _begin, _handle, _autocommit, _commitHook, _progress;
    private readonly MethodInvoker _execute, _throw;
    private readonly Lazy<SqliteWriteLock?> _writeLock;
    private readonly Delegate _callHook, _callProgress;

    private SqliteDriver(Type connection)
    {
        Require(SqliteNames.Driver, connection.Assembly);
        MethodInfo handle = SqliteNames.Handle.MethodIn(connection)!;
        Assembly raw = handle.ReturnType.Assembly;
        Require(SqliteNames.Hooks, raw);
        MethodInfo commitHook = Find(SqliteNames.CommitHook, raw), progress = Find(SqliteNames.ProgressHook, raw);
        (_handle, _commitHook) = (MethodInvoker.Create(handle), MethodInvoker.Create(commitHook));
        _autocommit = MethodInvoker.Create(Find(SqliteNames.Autocommit, raw));
        _begin = MethodInvoker.Create(Find(SqliteNames.Begin, connection.Assembly));
        _callHook = new Func<object, int>(CallHook).Method.CreateDelegate(commitHook.GetParameters()[1].ParameterType);
        _progress = MethodInvoker.Create(progress);
        _callProgress = _callHook.Method.CreateDelegate(progress.GetParameters()[2].ParameterType);
        _execute = MethodInvoker.Create(Find(SqliteNames.Execute, raw));
        _throw = MethodInvoker.Create(Find(SqliteNames.Throw, connection.Assembly));
        _writeLock = new(() => SqliteWriteLock.Load(raw));
    }

    /// <exception cref="DriverException">The driver lacks a member.</exception>
    public static SqliteDriver Of(DbConnection connection) =>
        Known.GetOrAdd(connection.GetType(), static type => new(type));

    /// <summary>True once SQLite has rolled the transaction back by itself.</summary>
    public static bool WasRolledBack(DbTransaction transaction) =>
        SqliteNames.WasRolledBack.ValueOf(transaction) is true;

    /// <summary>Begins a transaction that has no lock yet.</summary>
    public DbTransaction Begin(DbConnection connection) =>
        (DbTransaction)_begin.Invoke(connection, IsolationLevel.Serializable, true)!;

    public object? HandleOf(DbConnection connection) => _handle.Invoke(connection);

    public bool IsInTransaction(object? handle) => _autocommit.Invoke(null, handle) is 0;

    /// <summary>True only if SQLite itself says that the connection has its file's write lock.</summary>
    public bool HoldsWriteLock(object? handle) => handle is SafeHandle open && _writeLock.Value?.IsHeldBy(open) == true;

    /// <summary>False only if SQLite itself says that the transaction has not written to this schema.</summary>
    public bool MayHaveWritten(object? handle, string schema) =>
        handle is not SafeHandle open || _writeLock.Value?.IsHeldFor(open, schema) != false;

    /// <summary>The names of the attached schemas that have a file. A pooled connection keeps them.</summary>
    public static List<string> AttachedFilesOf(DbConnection connection, DbTransaction? transaction)
    {
        using DbCommand command = Sql.CommandOf(connection, "PRAGMA database_list");
        command.Transaction = transaction;
        using DbDataReader rows = command.ExecuteReader();
        List<string> schemas = [];
        while (rows.Read())
        {
            if (rows.Number(0) > 1 && rows.Text(2).Length > 0) // 0 is main, and 1 is temp
            {
                schemas.Add(rows.GetString(1));
            }
        }

        return schemas;
    }

    /// <summary>Executes the SQL. False if another connection's lock is in the way.</summary>
    public bool TryExecute(DbConnection connection, string sql, bool throwsIfBusy = false)
    {
        object? handle = HandleOf(connection);
        int result = (int)_execute.Invoke(null, handle, sql)!;
        if ((result & byte.MaxValue) is Busy or Locked && !throwsIfBusy)
        {
            return false;
        }

        _throw.Invoke(null, result, handle); // returns after a success
        return true;
    }

    /// <summary>Waits for locks up to the connection's timeout. The driver would block, and ignore the token.</summary>
    public async ValueTask ExecuteAsync(DbConnection connection, string sql, CancellationToken cancel)
    {
        long began = TimeProvider.System.GetTimestamp();
        for (TimeSpan waited = default; !TryExecute(connection, sql, throwsIfBusy: IsOver(waited));)
        {
            TimeSpan pause = TimeSpan.FromMilliseconds(1) + (waited / 2);
            await Task.Delay(pause < LongestPause ? pause : LongestPause, cancel).ConfigureAwait(false);
            waited = TimeProvider.System.GetElapsedTime(began);
        }

        bool IsOver(TimeSpan waited) => waited > TimeSpan.Zero
            && SqliteNames.DefaultTimeout.ValueOf(connection) is int seconds and > 0
            && waited.TotalSeconds >= seconds;
    }

    /// <summary>If a hook returns false, SQLite rolls back instead of committing, or stops the statement.</summary>
    public void SetHooks(DbConnection connection, Func<bool>? mayCommit, Func<bool>? mayContinue)
    {
        object? handle = _handle.Invoke(connection);
        _commitHook.Invoke(null, handle, mayCommit is null ? null : _callHook, mayCommit);
        _progress.Invoke(null, handle, InstructionsPerCheck, mayContinue is null ? null : _callProgress, mayContinue);
    }

    private static int CallHook(object hook) => ((Func<bool>)hook)() ? 0 : 1;

    private static MethodInfo Find(NamedMember method, Assembly library) => (MethodInfo)method.In(library)!;

    private static void Require(LibraryUse use, Assembly library)
    {
        if (use.ProblemIn(library) is { } problem)
        {
            throw new DriverException($"AddSqlite needs Microsoft.Data.Sqlite 6 or later. {problem}");
        }
    }
}
