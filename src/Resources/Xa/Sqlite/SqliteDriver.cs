using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Ccr.Resources.Xa;

/// <summary>Members of Microsoft.Data.Sqlite and SQLitePCLRaw, which Ccr does not reference.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Checked)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Checked)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = Checked)]
internal sealed class SqliteDriver
{
    private const string Checked = "A missing member gives an error that names the assemblies to keep.";
    private const int InstructionsPerCheck = 10_000, Busy = 5, Locked = 6;
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(25);

    private static readonly ConcurrentDictionary<Type, SqliteDriver> Known = new();

    private readonly MethodInvoker _begin, _handle, _autocommit, _commitHook, _progress;
    private readonly MethodInvoker _execute, _throw;
    private readonly MethodInfo _status;
    private readonly Delegate _callHook, _callProgress;

    private SqliteDriver(Type connection)
    {
        MethodInfo handle = Required(connection.GetProperty("Handle")?.GetMethod);
        Type? raw = handle.ReturnType.Assembly.GetType("SQLitePCL.raw");
        MethodInfo commitHook = Required(raw?.GetMethod("sqlite3_commit_hook"));
        (_handle, _commitHook) = (MethodInvoker.Create(handle), MethodInvoker.Create(commitHook));
        _autocommit = MethodInvoker.Create(Required(raw?.GetMethod("sqlite3_get_autocommit")));
        _begin = MethodInvoker.Create(
            Required(connection.GetMethod("BeginTransaction", [typeof(IsolationLevel), typeof(bool)])));
        _callHook = new Func<object, int>(CallHook).Method.CreateDelegate(commitHook.GetParameters()[1].ParameterType);
        MethodInfo progress = Required(raw?.GetMethod("sqlite3_progress_handler"));
        _progress = MethodInvoker.Create(progress);
        _callProgress = _callHook.Method.CreateDelegate(progress.GetParameters()[2].ParameterType);
        _status = Required(raw?.GetMethod("sqlite3_db_status"));
        _execute = MethodInvoker.Create(Required(raw?.GetMethod("sqlite3_exec", [handle.ReturnType, typeof(string)])));
        _throw = MethodInvoker.Create(Required(
            connection.Assembly.GetType("Microsoft.Data.Sqlite.SqliteException")?.GetMethod("ThrowExceptionForRC")));
    }

    /// <exception cref="DriverException">The driver lacks a member.</exception>
    public static SqliteDriver Of(DbConnection connection) =>
        Known.GetOrAdd(connection.GetType(), static type => new(type));

    /// <summary>True once SQLite has rolled the transaction back by itself. Null if the driver does not say.</summary>
    public static bool? WasRolledBack(DbTransaction transaction) =>
        DriverTraits.Member(transaction, "ExternalRollback") as bool?;

    /// <summary>Begins a transaction that has no lock yet.</summary>
    public DbTransaction Begin(DbConnection connection) =>
        (DbTransaction)_begin.Invoke(connection, IsolationLevel.Serializable, true)!;

    public object? HandleOf(DbConnection connection) => _handle.Invoke(connection);

    public bool IsInTransaction(object? handle) => _autocommit.Invoke(null, handle) is 0;

    /// <summary>Returns when no other thread is inside SQLite on this handle. The call takes its mutex.</summary>
    public void WaitForOtherThreads(object? handle) =>
        _status.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [handle, 0, 0, 0, 0], null);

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
            && DriverTraits.Property(connection, "DefaultTimeout") is int seconds and > 0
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

    private static MethodInfo Required(MethodInfo? method) => method ?? throw new DriverException(
        "AddSqlite needs Microsoft.Data.Sqlite 6 or later. A trimmed program must list it and SQLitePCLRaw.core as "
        + "TrimmerRootAssembly.");
}
