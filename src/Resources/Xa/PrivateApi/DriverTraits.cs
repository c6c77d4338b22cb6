using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Reflection;

namespace Ccr.Resources.Xa;

/// <summary>
/// What drivers offer beyond ADO.NET, found by name, once a type: the number of a connection's backend (Npgsql's
/// ProcessID, MySqlConnector's ServerThread), a batch whose statements answer one by one (Npgsql's
/// EnableErrorBarriers), the number of a MySQL error, notices and the socket (<see cref="CommitWait"/>). A driver
/// without them works, with a round trip more.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = WholeDrivers)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = WholeDrivers)]
[UnconditionalSuppressMessage("Trimming", "IL2080", Justification = WholeDrivers)]
internal static class DriverTraits
{
    private const string WholeDrivers =
        "A program that is trimmed keeps the whole assembly of the driver that it ships (TrimmerRootAssembly).";

    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly ConcurrentDictionary<Type, FieldInfo?> Sources = new();
    private static readonly ConcurrentDictionary<Type, MethodInvoker?> Backends = new();
    private static readonly ConcurrentDictionary<(Type, string), MethodInvoker?> Methods = new();
    private static readonly ConcurrentDictionary<(Type, string), PropertyInfo?> Properties = new();

    /// <summary>The backend's number, or 0 when the driver does not say, or the connection is none any more.</summary>
    internal static int BackendOf(DbConnection connection)
    {
        try
        {
            return Backends.GetOrAdd(connection.GetType(), FindBackend)?.Invoke(connection) as int? ?? 0;
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            return 0;
        }
    }

    /// <summary>
    /// Asks that each statement's answer is sent before the next one runs: what the first said arrives even when the
    /// connection is lost in the second.
    /// </summary>
    internal static void AnswerOneByOne(DbBatch batch) =>
        Method(batch, "set_EnableErrorBarriers", [typeof(bool)])?.Invoke(batch, true);

    /// <summary>The number of an error of MySQL or MariaDB, or 0.</summary>
    internal static int NumberOf(Exception exception) => Property(exception, "Number") as int? ?? 0;

    /// <summary>
    /// True when PostgreSQL itself has said it: it names the routine of its source, and no pooler does.
    /// </summary>
    internal static bool IsServersOwn(Exception exception) => Property(exception, "Routine") is string { Length: > 0 };

    /// <summary>True for a fatal error of SQL Server. SqlClient may close the connection only a moment later.</summary>
    internal static bool IsFatal(Exception exception) =>
        exception is DbException && Property(exception, "Class") is byte and >= 20;

    /// <summary>The data source that has made a connection; null if it has none, or does not keep it.</summary>
    internal static DbDataSource? SourceOf(DbConnection connection) =>
        Sources.GetOrAdd(connection.GetType(), FindSource)?.GetValue(connection) as DbDataSource;

    /// <summary>
    /// Npgsql uses one reader object for all statements of a session. This gives the session another one, unless the
    /// application has disposed of it, as Npgsql does when a connection is closed.
    /// </summary>
    internal static void Detach(DbDataReader closed) => Method(closed, "UnbindIfNecessary", [])?.Invoke(closed);

    /// <summary>The value of a public property; null if there is none.</summary>
    internal static object? Property(object? owner, string name) =>
        owner is null ? null : Properties.GetOrAdd((owner.GetType(), name), FindProperty)?.GetValue(owner);

    /// <summary>True while a statement or a reader uses the session. Null if the driver does not say.</summary>
    internal static bool? IsExecuting(DbConnection connection)
    {
        try
        {
            return Property(connection, "FullState") is ConnectionState state
                ? (state & (ConnectionState.Executing | ConnectionState.Fetching)) != 0
                : null;
        }
        catch (TargetInvocationException)
        {
            return false; // another thread is closing it
        }
    }

    /// <summary>True if a statement has failed in the open transaction. Only Npgsql says so.</summary>
    internal static bool HasFailed(DbConnection connection) => IsFailedSession(Member(connection, "Connector"));

    /// <summary>The same for a connector of Npgsql, which a transaction keeps after its connection is closed.</summary>
    internal static bool IsFailedSession(object? connector) =>
        $"{Member(connector, "TransactionStatus")}" == "InFailedTransactionBlock";

    /// <summary>The socket of an open connection of Npgsql or MySqlConnector; otherwise null.</summary>
    internal static Socket? SocketOf(DbConnection connection) =>
        (Member(Member(connection, "Connector"), "_socket") ?? Member(Member(connection, "m_session"), "m_socket"))
            as Socket;

    /// <summary>
    /// Has Npgsql send a query in front of the next statement, as it sends BEGIN. The query must not fail, and its
    /// result is dropped. False if that is not possible now, or with this driver.
    /// </summary>
    internal static bool TrySendWithNext(DbConnection connection, string query)
    {
        const int Responses = 3; // RowDescription, CommandComplete and ReadyForQuery
        if (Member(connection, "Connector") is not { } connector
            || Method(connector, "PrependInternalMessage", [typeof(byte[]), typeof(int)]) is not { } prepend
            || $"{Member(connector, "TransactionStatus")}" is not ("Idle" or "Pending" or "InTransactionBlock"))
        {
            return false;
        }

        prepend.Invoke(connector, SimpleQueries.Of(query).Messages, Responses);
        return true;
    }

    /// <summary>The routine of PostgreSQL's source that has sent a notice. It is the same in every language.</summary>
    internal static string? RoutineOfNotice(EventArgs notice) => Member(Member(notice, "Notice"), "Routine") as string;

    /// <summary>The value of a field or a property, also of a private one; or null.</summary>
    internal static object? Member(object? owner, string name) => owner?.GetType().GetField(name, Any)?.GetValue(owner)
        ?? owner?.GetType().GetProperty(name, Any)?.GetValue(owner);

    private static MethodInvoker? Method(object owner, string name, ReadOnlySpan<Type> parameters) =>
        Methods.TryGetValue((owner.GetType(), name), out MethodInvoker? known) ? known
        : Methods[(owner.GetType(), name)] =
            owner.GetType().GetMethod(name, Any, [.. parameters]) is { } method ? MethodInvoker.Create(method) : null;

    private static MethodInvoker? FindBackend(Type type) =>
        (type.GetMethod("get_ProcessID", Any, []) ?? type.GetMethod("get_ServerThread", Any, [])) is { } method
            ? MethodInvoker.Create(method)
            : null;

    private static FieldInfo? FindSource(Type type) => Array.Find(
        type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic),
        static field => field.FieldType.IsAssignableTo(typeof(DbDataSource)));

    private static PropertyInfo? FindProperty((Type Type, string Name) key) =>
        Array.Find(key.Type.GetProperties(), property => property.Name == key.Name);
}
