using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Reflection;
using System.Text;

namespace Ccr.Resources.Xa;

/// <summary>
/// What drivers offer beyond ADO.NET, found by name, once a type: the number of a connection's backend (Npgsql's
/// ProcessID, MySqlConnector's ServerThread), a batch whose statements answer one by one (Npgsql's
/// EnableErrorBarriers), the number of a MySQL error, notices and the socket (<see cref="CommitWait"/>). A driver
/// without them works, with a round trip more.
/// </summary>
internal static class DriverTraits
{
    private const string WholeDrivers =
        "A program that is trimmed keeps the whole assembly of the driver that it ships (TrimmerRootAssembly).";

    private static readonly ConcurrentDictionary<Type, MethodInvoker?> Backends = new();
    private static readonly ConcurrentDictionary<Type, MethodInvoker?> Barriers = new();
    private static readonly ConcurrentDictionary<Type, PropertyInfo?> Numbers = new();
    private static readonly ConcurrentDictionary<Type, PropertyInfo?> Routines = new();
    private static readonly ConcurrentDictionary<Type, FieldInfo?> Sources = new();
    private static readonly ConcurrentDictionary<Type, MethodInvoker?> Unbinders = new();
    private static readonly ConcurrentDictionary<Type, MethodInvoker?> Prependers = new();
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
        Barriers.GetOrAdd(batch.GetType(), FindBarrier)?.Invoke(batch, true);

    /// <summary>The number of an error of MySQL or MariaDB, or 0.</summary>
    internal static int NumberOf(Exception exception) =>
        Numbers.GetOrAdd(exception.GetType(), FindNumber)?.GetValue(exception)
            is int number ? number : 0;

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = WholeDrivers)]
    private static MethodInvoker? FindBackend(Type type) =>
        (type.GetProperty("ProcessID", typeof(int)) ?? type.GetProperty("ServerThread", typeof(int)))?.GetMethod
            is { } getter ? MethodInvoker.Create(getter) : null;

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = WholeDrivers)]
    private static MethodInvoker? FindBarrier(Type type) =>
        type.GetProperty("EnableErrorBarriers", typeof(bool))?.SetMethod is { } setter
            ? MethodInvoker.Create(setter)
            : null;

    /// <summary>
    /// True when PostgreSQL itself has said it: it names the routine of its source, and no pooler does.
    /// </summary>
    internal static bool IsServersOwn(Exception exception) =>
        Routines.GetOrAdd(exception.GetType(), FindRoutine)?.GetValue(exception) is string { Length: > 0 };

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
    internal static void Detach(DbDataReader closed) =>
        Unbinders.GetOrAdd(closed.GetType(), FindUnbind)?.Invoke(closed);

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
        const int Header = 5, Responses = 3; // RowDescription, CommandComplete and ReadyForQuery
        if (Member(connection, "Connector") is not { } connector
            || Prependers.GetOrAdd(connector.GetType(), FindPrepend) is not { } prepend
            || $"{Member(connector, "TransactionStatus")}" is not ("Idle" or "Pending" or "InTransactionBlock"))
        {
            return false;
        }

        byte[] message = [(byte)'Q', 0, 0, 0, 0, .. Encoding.ASCII.GetBytes(query), 0];
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1..Header), message.Length - 1);
        prepend.Invoke(connector, message, Responses);
        return true;
    }

    /// <summary>The routine of PostgreSQL's source that has sent a notice. It is the same in every language.</summary>
    internal static string? RoutineOfNotice(EventArgs notice) => Member(Member(notice, "Notice"), "Routine") as string;

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = WholeDrivers)]
    private static object? Member(object? owner, string name)
    {
        const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        return owner?.GetType().GetField(name, Any)?.GetValue(owner)
            ?? owner?.GetType().GetProperty(name, Any)?.GetValue(owner);
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = WholeDrivers)]
    private static FieldInfo? FindSource(Type type) => Array.Find(
        type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic),
        static field => field.FieldType.IsAssignableTo(typeof(DbDataSource)));

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = WholeDrivers)]
    private static MethodInvoker? FindUnbind(Type type) =>
        type.GetMethod("UnbindIfNecessary", BindingFlags.Instance | BindingFlags.NonPublic, Type.EmptyTypes)
            is { } method ? MethodInvoker.Create(method) : null;

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = WholeDrivers)]
    private static MethodInvoker? FindPrepend(Type type) => type.GetMethod(
        "PrependInternalMessage", BindingFlags.Instance | BindingFlags.NonPublic, [typeof(byte[]), typeof(int)])
        is { } method ? MethodInvoker.Create(method) : null;

    [UnconditionalSuppressMessage("Trimming", "IL2080", Justification = WholeDrivers)]
    private static PropertyInfo? FindProperty((Type Type, string Name) key) => key.Type.GetProperty(key.Name);

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = WholeDrivers)]
    private static PropertyInfo? FindRoutine(Type type) => type.GetProperty("Routine", typeof(string));

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = WholeDrivers)]
    private static PropertyInfo? FindNumber(Type type) => type.GetProperty("Number", typeof(int));
}
