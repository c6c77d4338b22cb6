using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>The private members that the classes of this directory use.</summary>
internal static class XaPrivateApi
{
    private const string Connection = "Npgsql.NpgsqlConnection", Connector = "Npgsql.Internal.NpgsqlConnector";
    private const string ClosesSocket = "Closes the socket of a commit that has timed out.";
    private const string CopiesSource = "Copies a data source that the application has built.";
    private const string NeedsString = "A database can be added only by its connection string.";
    private const string WaitsOn = "A commit that hangs waits for the server.";

    public static PrivateUse[] Table =>
    [
        new("Npgsql", ClosesSocket, WaitsOn, $"{Connection} Connector", $"{Connector} _socket"),
        new("Npgsql", "Sees that a statement has failed, and sends a query together with the next one.",
            "A failure on a driver's connection is seen only at the commit, and tagging a session takes a round trip.",
            $"{Connector} TransactionStatus PrependInternalMessage"),
        new("Npgsql", "[Sends a commit as simple queries](../../../docs/adr/0042-commits-as-simple-queries.md).",
            "Commits take more CPU time.",
            $"{Connector} StartUserAction WritePregenerated Flush ReadMessage ReadBuffer CommandLogger",
            "Npgsql.Internal.NpgsqlReadBuffer ReadInt16 ReadInt32 ReadString"),
        new("Npgsql", "[Hands out a real `NpgsqlConnection`](../../../docs/adr/0016-lent-connections.md).",
            "Code that needs an NpgsqlConnection cannot get one in a transaction.",
            $"{Connection} _closing _fullState <EnlistedTransaction>k__BackingField <CachedCommand>k__BackingField "
            + "<CachedBatch>k__BackingField"),
        new("Npgsql", "Opens a connection outside a full pool, and clears a pool.",
            "Only a timeout ends a deadlock of pools.",
            "Npgsql.NpgsqlDataSource Settings Configuration Clear", "Npgsql.UnpooledDataSource .ctor"),
        new("Npgsql", "Separates a closed reader from its session.",
            "The holder of a closed reader can read the rows of the session's next user.",
            "Npgsql.NpgsqlDataReader UnbindIfNecessary"),
        new("Npgsql", "Finds a connection's data source, and the initializer of that.",
            "Ccr does not notice the settings that an initializer makes.",
            $"{Connection} _dataSource", "Npgsql.NpgsqlDataSourceBuilder _internalBuilder"),
        new("Npgsql", CopiesSource, NeedsString, "Npgsql.NpgsqlDataSourceConfiguration LoggingConfiguration <Clone>$"),
        new("MySqlConnector", CopiesSource, NeedsString,
            "MySqlConnector.MySqlDataSource m_connectionString m_periodicPasswordProvider"),
        new("MySqlConnector", ClosesSocket, WaitsOn,
            "MySqlConnector.MySqlConnection m_session", "MySqlConnector.Core.ServerSession m_socket"),
        new("MySqlConnector", "Clears the pool of a data source.", "Idle connections stay open on a full server.",
            "MySqlConnector.MySqlDataSource Pool", "MySqlConnector.Core.ConnectionPool ClearAsync"),
        new("Microsoft.Data.SqlClient",
            "[Tells a commit from a rollback](../../../docs/SQL-SERVER.md#when-the-transaction-ends-early).",
            "The outcome of a transaction that has ended early is unknown.",
            "Microsoft.Data.SqlClient.SqlTransaction InternalTransaction",
            "Microsoft.Data.SqlClient.SqlInternalTransaction IsAborted IsCommitted"),
        new("Microsoft.Data.Sqlite", "Sees that SQLite has rolled a transaction back.",
            "A transaction that the application begins after that is taken for the first one.",
            "Microsoft.Data.Sqlite.SqliteTransaction ExternalRollback"),
        new(PrivateUse.Runtime, "Adds advice to the message of a driver's exception.", "The advice is missing.",
            "System.Exception _message"),
        new(PrivateUse.Runtime, "[Raises fixed limits of the thread pool](../../../docs/adr/0028-blocked-threads.md).",
            "Blocking calls can use up a thread pool whose limits the runtime's configuration has fixed.",
            "System.Threading.PortableThreadPool _minThreads _maxThreads NotifyThreadBlocked NotifyThreadUnblocked"),
    ];
}
