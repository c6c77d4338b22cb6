using System.Collections.Concurrent;
using System.Data.Common;
using System.Net.Sockets;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>How many stock drivers take part in a transaction.</summary>
/// <param name="Npgsql">Connections of Npgsql.</param>
/// <param name="Others">Enlistments of drivers that assisted mode does not know, by their assemblies.</param>
internal readonly record struct DriverCount(int Npgsql, IReadOnlyList<string> Others)
{
    public int All => Npgsql + Others.Count;
}

/// <summary>
/// Looks into a transaction for those who enlisted volatile: the runtime has no public way to ask. Whether this runtime
/// is built as expected is tried once; where it is not, <see cref="PrivateMembers.RequireForScopes"/> throws.
/// </summary>
internal static class EnlistedDrivers
{
    private static readonly string[] OtherDrivers =
    [
        "MySqlConnector", "MySql.Data", "Microsoft.Data.SqlClient", "System.Data.SqlClient",
        "Oracle.ManagedDataAccess", "FirebirdSql.Data.FirebirdClient", "IBM.Data.Db2",
    ];

    private static readonly ConcurrentDictionary<Type, string> Assemblies = new();
    private static readonly DriverCount? None = new DriverCount(0, []);

    /// <summary>Null when this runtime is not built as expected.</summary>
    public static RuntimeEnlistments? Known { get; } = RuntimeEnlistments.TryMake();

    /// <summary>True when this runtime lets us look.</summary>
    public static bool CanCount => Known is not null;

    /// <summary>The drivers that are enlisted now; null when this runtime does not let us look.</summary>
    public static DriverCount? Count(Transaction transaction)
    {
        if (Known is null)
        {
            return null;
        }

        IReadOnlyList<object> enlisted = Known.Enlisted(transaction);
        if (enlisted.Count == 0)
        {
            return None;
        }

        int npgsql = 0;
        List<string>? others = null;
        foreach (object notification in enlisted)
        {
            string assembly = DriverOf(notification);
            if (assembly == "Npgsql")
            {
                npgsql++;
            }
            else if (OtherDrivers.Contains(assembly))
            {
                (others ??= []).Add(assembly);
            }
        }

        return new DriverCount(npgsql, (IReadOnlyList<string>?)others ?? []);
    }

    public static bool IsDriver(object participant) =>
        DriverOf(participant) is var name && (name == "Npgsql" || OtherDrivers.Contains(name));

    /// <summary>The participants that are drivers.</summary>
    public static object[] Of(Transaction transaction) => [.. Known!.Enlisted(transaction).Where(IsDriver)];

    public static bool IsNpgsql(object participant) => DriverOf(participant) == "Npgsql";

    /// <summary>True if anything else has enlisted, or waits for the outcome. EF Core waits for its driver.</summary>
    public static bool HasOthers(Transaction transaction, DriverCount drivers) =>
        Known!.Enlistments(transaction).Count > drivers.All || (Known.CanReplace && Known.HasPhaseZero(transaction))
        || (DotNetNames.CompletedHandlers.ValueOf(Known.LockOf(transaction)) as Delegate)?.GetInvocationList().Any(
            one => one.Target is null
                || !DriverOf(one.Target).Contains(".EntityFrameworkCore", StringComparison.Ordinal)) == true;

    /// <summary>False if it is aborted, or has several participants. The runtime then prepares each of them.</summary>
    public static bool MayCommitInOnePhase(Transaction transaction) =>
        ScopeStatus.Of(transaction.TransactionInformation) == TransactionStatus.Active
        && Known?.Enlistments(transaction).Count is null or 1;

    /// <summary>
    /// True if the session with this number, on a server that <paramref name="isItsServer"/> accepts, has enlisted. It
    /// also may have if an enlisted session is lost, because that has no number.
    /// </summary>
    public static bool HasSession(Transaction transaction, int backend, Func<DatabasePlace, bool> isItsServer) =>
        Known?.Enlisted(transaction).Any(driver =>
        {
            if (MySqlNames.EnlistedConnection.ValueOf(driver) is DbConnection connection)
            {
                int number = DriverTraits.BackendOf(connection);
                return number == 0
                    || (number == backend && isItsServer(DatabasePlace.Of(DriverSettings.Of(connection))));
            }

            if (DriverOf(driver) != "Npgsql")
            {
                return false;
            }

            object? session = SessionOf(driver);
            int process = NpgsqlNames.Backend.ValueOf(session) as int? ?? 0;
            return process == 0 || (process == backend && PlaceOf(session!) is var (host, port, database)
                && isItsServer(new DatabasePlace([host], port, database)));
        }) == true;

    /// <summary>The database and the pool's size of each enlisted Npgsql connection.</summary>
    public static IEnumerable<(string Database, int Size)> PoolSizes(Transaction transaction) =>
        from session in NpgsqlSessions(transaction)
        let settings = NpgsqlNames.ConnectorSettings.ValueOf(session)
        where settings is not null
        select (PlaceOf(session).Database, NpgsqlNames.Pooling.ValueOf(settings) is false
            ? int.MaxValue
            : NpgsqlNames.MaxPoolSize.ValueOf(settings) as int? ?? 0);

    /// <summary>The database of an enlisted driver, by Ccr's name if it has one. Null if unknown.</summary>
    public static string? NameOfDatabase(object driver, IEnumerable<XaDatabase> databases) =>
        SessionOf(driver) is { } session
            ? FindDatabase(session, databases)?.Name ?? PlaceOf(session).Database
            : (MySqlNames.EnlistedConnection.ValueOf(driver) as DbConnection)?.Database;

    /// <summary>
    /// A driver that enlisted without Assist may fail to prepare, on a standby for example, before Ccr is asked and can
    /// reject it. Its exception does not name the cause, so it is wrapped in one that does.
    /// </summary>
    public static void ExplainFailure(Transaction transaction, Func<string> explain) => Known?.ReplaceReason(
        transaction, reason => reason is not TimeoutException && Count(transaction) is { All: > 0 }
            ? new TransactionAbortedException(explain(), reason)
            : reason);

    /// <summary>
    /// A standby rejects PREPARE as a write. Before version 11, Npgsql throws an error of its own cleanup instead of
    /// the server's.
    /// </summary>
    public static void ExplainAssistedFailure(Transaction transaction) => Known?.ReplaceReason(transaction, reason =>
        reason is NotSupportedException or InvalidOperationException or DbException { SqlState: "25006" }
            && reason.Source == "Npgsql"
            ? new TransactionAbortedException(
                "A connection that Npgsql has enlisted could not prepare its transaction. A standby cannot do that: "
                + "set Enlist=false in its connection string. With that setting, writes to a primary commit on their "
                + "own, so name such a database in Assist instead. The server's log has the cause.", reason)
            : reason);

    /// <summary>
    /// Answers for connections of Npgsql whose first phase threw an exception: the runtime waits for their vote, and
    /// would never tell them that the transaction is rolled back. One that is at work will vote.
    /// </summary>
    public static void AnswerForSilent(Transaction transaction)
    {
        foreach (object enlistment in Known?.Enlistments(transaction) ?? [])
        {
            if (Known!.NotificationOf(enlistment) is { } driver && DriverOf(driver) == "Npgsql" && IsIdle(driver)
                && Known.IsWaitedFor(enlistment))
            {
                Known.VoteOf(enlistment)?.Prepared(); // and so it is told to roll back
            }
        }
    }

    /// <summary>
    /// After a timeout, Npgsql rolls back and leaves its connections open, so the application's next statement would
    /// commit by itself. This stops them from sending: the server rolls back, and that statement fails.
    /// </summary>
    public static void Disconnect(Transaction transaction)
    {
        foreach (object enlistment in Known?.Enlistments(transaction) ?? [])
        {
            object? driver = Known!.NotificationOf(enlistment);
            object? session = driver is not null && DriverOf(driver) == "Npgsql" ? SessionOf(driver) : null;
            try
            {
                if (NpgsqlNames.ConnectorOwner.ValueOf(session) is not null)
                {
                    (NpgsqlNames.Socket.ValueOf(session) as Socket)?.Shutdown(SocketShutdown.Send);
                }
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // It is disconnected already.
            }
        }
    }

    /// <summary>
    /// The database in which a statement of Npgsql has failed, or null. It is empty unless one of these has the same
    /// host, port and name. Ask before the drivers roll back.
    /// </summary>
    public static string? FailedDatabase(Transaction transaction, IEnumerable<XaDatabase> databases) =>
        NpgsqlSessions(transaction).FirstOrDefault(DriverTraits.IsFailedSession) is { } session
            ? FindDatabase(session, databases)?.Name ?? ""
            : null;

    /// <summary>
    /// Gives the seats of a transaction's drivers to somebody, while its state cannot change. False, and nothing is
    /// given, unless it is undecided and has two or more of Npgsql's behind ours, and nobody else.
    /// </summary>
    public static bool TrySeats(Transaction transaction, Action<IReadOnlyList<DriverEntry>> take)
    {
        if (Known is not { CanReplace: true } || Monitor.IsEntered(Known.LockOf(transaction)))
        {
            return false; // a driver in another thread could not answer
        }

        lock (Known.LockOf(transaction))
        {
            DriverEntry[] seats = [.. Known.Enlistments(transaction).Select(Known.SeatOf)];
            if (seats is not [{ Driver: PhaseOne }, _, _, ..] || Known.HasPhaseZero(transaction)
                || transaction.TransactionInformation.Status != TransactionStatus.Active
                || !seats.Skip(1).All(seat => DriverOf(seat.Driver) == "Npgsql"))
            {
                return false;
            }

            take(seats[1..]);
            return true;
        }
    }

    private static IEnumerable<object?> NpgsqlSessions(Transaction transaction) =>
        Known?.Enlisted(transaction).Where(driver => DriverOf(driver) == "Npgsql").Select(SessionOf) ?? [];

    private static XaDatabase? FindDatabase(object session, IEnumerable<XaDatabase> databases) =>
        databases.FirstOrDefault(one => PlaceOf(one.Source) == PlaceOf(session));

    private static (string Host, int? Port, string Database) PlaceOf(object owner)
    {
        object? settings = (owner is DbDataSource ? NpgsqlNames.Settings : NpgsqlNames.ConnectorSettings)
            .ValueOf(owner);
        return ($"{NpgsqlNames.Host.ValueOf(settings)}", NpgsqlNames.Port.ValueOf(settings) as int?,
            $"{NpgsqlNames.Database.ValueOf(settings)}");
    }

    private static string DriverOf(object notification) => Assemblies.GetOrAdd(
        notification.GetType(), static type => type.Assembly.GetName().Name ?? "");

    private static object? SessionOf(object driver) => NpgsqlNames.EnlistedConnector.ValueOf(driver);

    private static bool IsIdle(object driver)
    {
        object? session = SessionOf(driver);
        return NpgsqlNames.IsReady.ValueOf(session) is true || NpgsqlNames.IsBroken.ValueOf(session) is true;
    }
}
