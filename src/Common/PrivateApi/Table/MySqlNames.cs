using System.Diagnostics.CodeAnalysis;

namespace Ccr.Client;

/// <summary>The rows of the <see cref="NameTable"/> for the drivers of MySQL and MariaDB.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("Trimming", "IL2111", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = NameTable.OnlyKept)]
internal static class MySqlNames
{
    private const string Connection = "MySqlConnector.MySqlConnection, MySqlConnector";
    private const string Source = "MySqlConnector.MySqlDataSource, MySqlConnector";
    private const string ConnectionPool = "MySqlConnector.Core.ConnectionPool, MySqlConnector";
    private const string ServerSession = "MySqlConnector.Core.ServerSession, MySqlConnector";
    private const string Error = "MySqlConnector.MySqlException, MySqlConnector";
    private const string OracleConnection = "MySql.Data.MySqlClient.MySqlConnection, MySql.Data";

    public static readonly List<LibraryUse> Rows = [];

    public static readonly LibraryUse Driver = Rows.Guarantee(
        "Loads the driver, and identifies a session and an error.",
        "A database with this driver is rejected.").FromMajor(3);

    public static readonly NamedMember
        Factory = Driver.Field("MySqlConnector.MySqlConnectorFactory, MySqlConnector", "Instance"),
        ConnectionType = Driver.Type(Connection),
        ServerThread = Driver.Property(Connection, "ServerThread", "Int32"),
        Number = Driver.Property(Error, "Number", "Int32");

    public static readonly LibraryUse Copies = Rows.Guarantee(
        "Copies a data source that the application has built.",
        "A database can be added only by its connection string.");

    public static readonly NamedMember
        NewSource = Copies.Constructor(Source),
        SourceFields = Copies.Field(Source, "*"),
        ConnectionString = Copies.Field(Source, "m_connectionString", "String"),
        Logging = Copies.Field(Source, "<LoggingConfiguration>k__BackingField"),
        Tracing = Copies.Field(Source, "<TracingOptions>k__BackingField");

    public static readonly LibraryUse Readers = Rows.Guarantee(
        "Asks whether a connection that has enlisted in RunAsync has written.",
        "Such a connection fails the transaction, even if it only reads.");

    public static readonly NamedMember EnlistedConnection = Readers.Property(
        "MySqlConnector.Core.EnlistedTransactionBase, MySqlConnector", "Connection", "MySqlConnection");

    public static readonly LibraryUse OptOuts = Rows.Guarantee(
        "Finds the pool of a session, to see whether its connection string turns enlistment off.",
        NameTable.NoStart);

    public static readonly NamedMember
        AllPools = OptOuts.Field(ConnectionPool, "s_allPools", "List`1"),
        LeasedSessions = OptOuts.Field(ConnectionPool, "m_leasedSessions", "Dictionary`2"),
        PoolSettings = OptOuts.Property(ConnectionPool, "ConnectionSettings"),
        AutoEnlist = OptOuts.Property("MySqlConnector.Core.ConnectionSettings, MySqlConnector", "AutoEnlist"),
        SpanTags = OptOuts.Property(ServerSession, "ActivityTags");

    public static readonly LibraryUse Timeouts = Rows.Convenience(
        "Closes the socket of a commit that has timed out.", "A commit that hangs waits for the server.");

    public static readonly NamedMember
        Session = Timeouts.Field(Connection, "m_session"),
        Socket = Timeouts.Field(ServerSession, "m_socket", "Socket");

    public static readonly LibraryUse Clearing = Rows.Guarantee(
        "Clears a pool, so that a session with a prepared branch is not reset.",
        "Only a KILL statement ends such a session. Idle connections stay open on a full server.");

    public static readonly NamedMember
        DataSource = Clearing.Field(Connection, "m_dataSource"),
        Pool = Clearing.Property(Source, "Pool"),
        Clear = Clearing.Method(ConnectionPool, "ClearAsync", "IOBehavior, CancellationToken"),
        Asynchronous = Clearing.Field(
            "MySqlConnector.Protocol.Serialization.IOBehavior, MySqlConnector", "Asynchronous"),
        ClearPool = Clearing.Method(Connection, "ClearPool");

    public static readonly LibraryUse Pools = Rows.Convenience(
        "Opens a connection outside a full pool, and reports a full one.",
        "Only a timeout ends a deadlock of pools, or the error has another type.");

    public static readonly NamedMember
        SourceType = Pools.Type(Source),
        CloneWith = Pools.Method(Connection, "CloneWith", "String"),
        NewError = Pools.Constructor(Error, "MySqlErrorCode, String, Exception");

    public static readonly LibraryUse OracleDriver = Rows.Guarantee(
        "Identifies a session and an error, and clears a pool.", "A database with this driver is rejected.");

    public static readonly NamedMember
        OracleThread = OracleDriver.Property(OracleConnection, "ServerThread", "Int32"),
        OracleNumber = OracleDriver.Property("MySql.Data.MySqlClient.MySqlException, MySql.Data", "Number", "Int32"),
        OracleClearPool = OracleDriver.Method(OracleConnection, "ClearPool");
}
