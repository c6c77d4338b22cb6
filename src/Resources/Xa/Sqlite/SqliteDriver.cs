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

    private static readonly ConcurrentDictionary<Type, SqliteDriver> Known = new();

    private readonly MethodInvoker _begin, _handle, _autocommit, _commitHook;
    private readonly Delegate _callHook;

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
    }

    /// <exception cref="DriverException">The driver lacks a member.</exception>
    public static SqliteDriver Of(DbConnection connection) =>
        Known.GetOrAdd(connection.GetType(), static type => new(type));

    public DbTransaction Begin(DbConnection connection, bool isDeferred) =>
        (DbTransaction)_begin.Invoke(connection, IsolationLevel.Serializable, isDeferred)!;

    public bool IsInTransaction(DbConnection connection) => _autocommit.Invoke(null, _handle.Invoke(connection)) is 0;

    /// <summary>SQLite rolls back instead of committing if the hook returns false.</summary>
    public void SetCommitHook(DbConnection connection, Func<bool>? mayCommit) =>
        _commitHook.Invoke(null, _handle.Invoke(connection), mayCommit is null ? null : _callHook, mayCommit);

    private static int CallHook(object mayCommit) => ((Func<bool>)mayCommit)() ? 0 : 1;

    private static MethodInfo Required(MethodInfo? method) => method ?? throw new DriverException(
        "AddSqlite needs Microsoft.Data.Sqlite 6 or later. A trimmed program must list it and SQLitePCLRaw.core as "
        + "TrimmerRootAssembly.");
}
