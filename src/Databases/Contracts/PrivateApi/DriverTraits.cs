using System.Data;
using System.Data.Common;
using System.Net.Sockets;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// What drivers offer beyond ADO.NET, found by name, once a type: the number of a connection's backend (Npgsql's
/// ProcessID, MySqlConnector's ServerThread), a batch whose statements answer one by one (Npgsql's
/// EnableErrorBarriers), the number of a MySQL error, notices and the socket (<see cref="CommitWait"/>). Another
/// driver works without them, with a round trip more.
/// </summary>
internal static class DriverTraits
{
    /// <summary>Rejects a known driver that lacks a member which all its transactions need.</summary>
    internal static void RequireMembers(DbConnection connection)
    {
        if ((NpgsqlNames.Driver.ProblemOf(connection) ?? MySqlNames.Driver.ProblemOf(connection)
            ?? MySqlNames.OracleDriver.ProblemOf(connection) ?? SqlClientNames.Driver.ProblemOf(connection))
            is { } problem)
        {
            throw new DriverException(problem);
        }
    }

    /// <summary>The backend's number, or 0 when the driver does not say, or the connection is none any more.</summary>
    internal static int BackendOf(DbConnection connection)
    {
        try
        {
            return (NpgsqlNames.ProcessId.ValueOf(connection) ?? MySqlNames.ServerThread.ValueOf(connection))
                as int? ?? 0;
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
    internal static void AnswerOneByOne(DbBatch batch) => NpgsqlNames.ErrorBarriers.SetValue(batch, true);

    /// <summary>The number of an error of MySQL or MariaDB, or 0.</summary>
    internal static int NumberOf(Exception exception) => MySqlNames.Number.ValueOf(exception) as int? ?? 0;

    /// <summary>
    /// True when PostgreSQL itself has said it: it names the routine of its source, and no pooler does.
    /// </summary>
    internal static bool IsServersOwn(Exception exception) =>
        NpgsqlNames.ErrorRoutine.ValueOf(exception) is string { Length: > 0 };

    /// <summary>True for a fatal error of SQL Server. SqlClient may close the connection only a moment later.</summary>
    internal static bool IsFatal(Exception exception) =>
        exception is DbException && SqlClientNames.Severity.ValueOf(exception) is byte and >= 20;

    /// <summary>The data source that has made a connection; null if it has none, or does not keep it.</summary>
    internal static DbDataSource? SourceOf(DbConnection connection) =>
        (NpgsqlNames.DataSource.ValueOf(connection) ?? MySqlNames.DataSource.ValueOf(connection)) as DbDataSource;

    /// <summary>
    /// Npgsql uses one reader object for all statements of a session. This gives the session another one, unless the
    /// application has disposed of it, as Npgsql does when a connection is closed.
    /// </summary>
    internal static void Detach(DbDataReader closed) => NpgsqlNames.UnbindReader.InvokerFor(closed)?.Invoke(closed);

    /// <summary>True while a statement or a reader uses the session. Null if the driver does not say.</summary>
    internal static bool? IsExecuting(DbConnection connection)
    {
        try
        {
            return NpgsqlNames.FullState.ValueOf(connection) is ConnectionState state
                ? (state & (ConnectionState.Executing | ConnectionState.Fetching)) != 0
                : null;
        }
        catch (Exception)
        {
            return false; // another thread is closing it
        }
    }

    /// <summary>True if the server has confirmed an open transaction. Only Npgsql says so.</summary>
    internal static bool HasBegun(DbConnection connection) =>
        StatusOf(NpgsqlNames.Connector.ValueOf(connection)) == NpgsqlNames.InTransaction.Name;

    /// <summary>True if Npgsql still holds BEGIN back, because no statement has followed it.</summary>
    internal static bool IsBeginPending(DbConnection connection) =>
        StatusOf(NpgsqlNames.Connector.ValueOf(connection)) == NpgsqlNames.Pending.Name;

    /// <summary>True if a statement has failed in the open transaction. Only Npgsql says so.</summary>
    internal static bool HasFailed(DbConnection connection) =>
        IsFailedSession(NpgsqlNames.Connector.ValueOf(connection));

    /// <summary>The same for a connector of Npgsql, which a transaction keeps after its connection is closed.</summary>
    internal static bool IsFailedSession(object? connector) => StatusOf(connector) == NpgsqlNames.Failed.Name;

    /// <summary>PostgreSQL 14 and later report it without being asked. A server that does not may be one.</summary>
    internal static bool MayBeHotStandby(DbConnection connection) =>
        NpgsqlNames.ServerParameters.ValueOf(connection) is IReadOnlyDictionary<string, string> reported
            ? reported.GetValueOrDefault("in_hot_standby") != "off"
            : NpgsqlNames.Standby.ProblemOf(connection) is not null;

    /// <summary>A setting that PostgreSQL reports whenever it changes. Null if the driver does not show it.</summary>
    internal static string? ParameterOf(DbConnection connection, string name) =>
        (NpgsqlNames.ServerParameters.ValueOf(connection) as IReadOnlyDictionary<string, string>)
            ?.GetValueOrDefault(name);

    /// <summary>The socket of an open connection of Npgsql or MySqlConnector; otherwise null.</summary>
    internal static Socket? SocketOf(DbConnection connection) =>
        (NpgsqlNames.Socket.ValueOf(NpgsqlNames.Connector.ValueOf(connection))
            ?? MySqlNames.Socket.ValueOf(MySqlNames.Session.ValueOf(connection))) as Socket;

    /// <summary>
    /// Has Npgsql send a query in front of the next statement, as it sends BEGIN. The query must not fail, and its
    /// result is dropped. False if that is not possible now, or with this driver.
    /// </summary>
    internal static bool TrySendWithNext(DbConnection connection, string query, bool hasRows = true)
    {
        int responses = hasRows ? 3 : 2; // RowDescription, CommandComplete and ReadyForQuery
        if (NpgsqlNames.Connector.ValueOf(connection) is not { } connector
            || NpgsqlNames.Prepend.InvokerFor(connector) is not { } prepend
            || (StatusOf(connector) is var status && status != NpgsqlNames.Idle.Name
                && status != NpgsqlNames.Pending.Name && status != NpgsqlNames.InTransaction.Name))
        {
            return false;
        }

        prepend.Invoke(connector, SimpleQueries.Of([query], oneByOne: false).Messages, responses);
        return true;
    }

    /// <summary>The routine of PostgreSQL's source that has sent a notice. It is the same in every language.</summary>
    internal static string? RoutineOfNotice(EventArgs notice) =>
        NpgsqlNames.NoticeRoutine.ValueOf(NpgsqlNames.Notice.ValueOf(notice)) as string;

    private static string? StatusOf(object? connector) => NpgsqlNames.Status.ValueOf(connector)?.ToString();
}
