using System.Collections.Frozen;
using System.Data.Common;
using System.Globalization;
using System.Net.Sockets;

namespace Ccr.Client;

/// <summary>What a database's error means for a retry.</summary>
internal enum ErrorKind
{
    /// <summary>The table does not list the error. It is retried if its driver marks it as transient.</summary>
    Other,

    /// <summary>A serialization failure or a deadlock.</summary>
    Conflict,

    /// <summary>The session is lost, or the server is temporarily unavailable.</summary>
    Unavailable,

    /// <summary>The error ends the session, but a retry would fail in the same way, or add to an overload.</summary>
    Permanent,

    /// <summary>The statement may have committed.</summary>
    InDoubt,
}

/// <summary>
/// The table of each engine's errors. docs/dotnet/databases.md shows it, and a test compares the two.
/// </summary>
internal static class DatabaseErrors
{
    public const string AnyEngine = "All (SQLSTATE)", PgBouncer = "PgBouncer", MySql = "MariaDB and MySQL";
    public const string SqlServer = "SQL Server";

    /// <summary>PgBouncer gives all its errors the SQLSTATE 08P01, so its codes are parts of messages.</summary>
    public static readonly (string Engine, ErrorKind Kind, string[] Codes)[] Table =
    [
        (AnyEngine, ErrorKind.Conflict, ["40001", "40P01"]),
        (AnyEngine, ErrorKind.Unavailable, ["08000", "08003", "08006", "57P01", "57P02", "57P03"]),
        (AnyEngine, ErrorKind.InDoubt, ["40003", "08007"]),
        (PgBouncer, ErrorKind.Unavailable,
            ["server conn crashed", "server login has been failing", "client_login_timeout (server down)"]),
        (PgBouncer, ErrorKind.Permanent, ["query_wait_timeout"]),
        (MySql, ErrorKind.Conflict, ["1020", "1213", "1614"]),
        (MySql, ErrorKind.Unavailable, ["1053", "1158", "1159", "1160", "1161", "1927", "2006", "2013", "4031"]),
        (MySql, ErrorKind.Permanent, ["1153"]),
        (SqlServer, ErrorKind.Conflict, ["1205", "3960", "41301", "41302", "41305", "41325", "41839"]),
        (SqlServer, ErrorKind.Unavailable,
            [
                "64", "233", "997", "1204", "4060", "4221", "10053", "10054", "10060", "10928", "10929", "40143",
                "40197", "40501", "40540", "40613", "42108", "42109", "49918", "49919", "49920",
            ]),
    ];

    private static readonly FrozenDictionary<(string Engine, string? Code), ErrorKind> Kinds = Table
        .SelectMany(row => row.Codes.Select(code => KeyValuePair.Create((row.Engine, (string?)code), row.Kind)))
        .ToFrozenDictionary();

    /// <summary>
    /// Classifies this exception alone. Of its inner exceptions, only a socket or stream error counts.
    /// </summary>
    public static ErrorKind KindOf(Exception error)
    {
        if (error is not DbException database)
        {
            // MySqlConnector does not wrap the error of a write to a broken socket.
            return error is SocketException or IOException { InnerException: SocketException }
                && error.StackTrace?.Contains("MySqlConnector.", StringComparison.Ordinal) == true
                ? ErrorKind.Unavailable
                : ErrorKind.Other;
        }

        return Kinds.TryGetValue((AnyEngine, database.SqlState), out ErrorKind kind)
            || Kinds.TryGetValue((MySql, CodeIn(error, "Server Error Code")), out kind)
            || Kinds.TryGetValue((SqlServer, CodeIn(error, "HelpLink.EvtID")), out kind) ? kind
            : database.SqlState == "08P01" ? KindOfPooler(error.Message)
            : error.GetBaseException() is SocketException or EndOfStreamException ? ErrorKind.Unavailable
            : ErrorKind.Other;
    }

    /// <summary>
    /// True if the error may be why a session is now closed. False if a cancellation or a server's limit has closed the
    /// session.
    /// </summary>
    public static bool MayHaveEndedSession(Exception error) =>
        TransientErrors.CausesOf(error).Any(static cause => cause is DbException or SocketException or IOException)
        && !TransientErrors.CausesOf(error).Any(
            static cause => cause is OperationCanceledException || KindOf(cause) == ErrorKind.Permanent);

    /// <summary>
    /// True if the server has rejected the statement. An error that ends or interrupts the session proves nothing,
    /// because the server can send it after a commit has taken effect.
    /// </summary>
    public static bool IsRejection(Exception error) =>
        error is DbException { SqlState: { Length: 5 } state }
        && state is not (['0', '8', ..] or ['5', '7', ..] or "40003" or "70100")
        && CodeIn(error, "Server Error Code") is not "1180"; // "Got error ... during COMMIT"

    /// <summary>True if the server has rejected a connection because it has too many.</summary>
    public static bool IsSessionLimit(Exception error) =>
        error is DbException { SqlState: "53300" } || CodeIn(error, "Server Error Code") is "1040" or "1203";

    /// <summary>True if the error, or one inside it, says that the database or the session is read-only.</summary>
    public static bool IsRefusedWrite(Exception? error) => error is not null
        && (error is DbException { SqlState: "25006" } || IsOfReadOnlyServer(error)
            || CodeIn(error, "HelpLink.EvtID") is "3906" || IsRefusedWrite(error.InnerException));

    /// <summary>
    /// True if MySQL or MariaDB has rejected a write because the whole server is read-only. Error 1290 stands for many
    /// options. Its message names the option, in every language. So does error 1231 of Ccr's check of a prepare.
    /// </summary>
    public static bool IsOfReadOnlyServer(Exception error) => CodeIn(error, "Server Error Code") is var code
        && (code is "1836"
            || (code is "1290" or "1231" && error.Message.Contains("-read-only", StringComparison.Ordinal)));

    /// <summary>The SQLSTATE of a violated constraint in SQL Server or SQLite, whose drivers set none.</summary>
    public static string? ImpliedStateOf(Exception error) =>
        CodeIn(error, "HelpLink.EvtID") is "515" or "547" or "2601" or "2627"
        || (error is DbException && error.Message.StartsWith("SQLite Error 19:", StringComparison.Ordinal))
            ? "23000"
            : null;

    /// <summary>These drivers set neither SqlState nor IsTransient for all errors. Their Data has the number.</summary>
    private static string? CodeIn(Exception error, string key) =>
        error.Data[key] is { } code ? Convert.ToString(code, CultureInfo.InvariantCulture) : null;

    private static ErrorKind KindOfPooler(string message) => Array.Find(Table, row => row.Engine == PgBouncer
        && row.Codes.Any(text => message.Contains(text, StringComparison.Ordinal))).Kind;
}
