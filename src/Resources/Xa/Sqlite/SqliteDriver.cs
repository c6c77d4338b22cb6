using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Ccr.Resources.Xa;

/// <summary>Public members of Microsoft.Data.Sqlite and SQLitePCLRaw, which Ccr does not reference.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Checked)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Checked)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = Checked)]
internal sealed class SqliteDriver
{
    private const string Checked = "A missing member gives an error that names the assemblies to keep.";
    private const int InstructionsPerCheck = 10_000;

    private static readonly ConcurrentDictionary<Type, SqliteDriver> Known = new();

    private readonly MethodInvoker _begin, _handle, _autocommit, _commitHook, _progress;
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
    }

    /// <exception cref="DriverException">The driver lacks a member.</exception>
    public static SqliteDriver Of(DbConnection connection) =>
        Known.GetOrAdd(connection.GetType(), static type => new(type));

    public DbTransaction Begin(DbConnection connection, bool isDeferred) =>
        (DbTransaction)_begin.Invoke(connection, IsolationLevel.Serializable, isDeferred)!;

    public bool IsInTransaction(DbConnection connection) => _autocommit.Invoke(null, _handle.Invoke(connection)) is 0;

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
