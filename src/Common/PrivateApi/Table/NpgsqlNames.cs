using System.Diagnostics.CodeAnalysis;

namespace Ccr.Client;

/// <summary>The rows of the <see cref="NameTable"/> for Npgsql.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("Trimming", "IL2111", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = NameTable.OnlyKept)]
internal static class NpgsqlNames
{
    private const string Connection = "Npgsql.NpgsqlConnection, Npgsql";
    private const string Session = "Npgsql.Internal.NpgsqlConnector, Npgsql";
    private const string Buffer = "Npgsql.Internal.NpgsqlReadBuffer, Npgsql";
    private const string Statuses = "Npgsql.Internal.TransactionStatus, Npgsql";
    private const string Command = "Npgsql.NpgsqlCommand, Npgsql", Batch = "Npgsql.NpgsqlBatch, Npgsql";
    private const string Source = "Npgsql.NpgsqlDataSource, Npgsql", Builder = "Npgsql.NpgsqlDataSourceBuilder, Npgsql";
    private const string SourceOptions = "Npgsql.NpgsqlDataSourceConfiguration, Npgsql";
    private const string Keywords = "Npgsql.NpgsqlConnectionStringBuilder, Npgsql";
    private const string JsonResolver =
        "Npgsql.Internal.ResolverFactories.JsonTypeInfoResolverFactory+Resolver, Npgsql";

    private const string Reporter = "Npgsql.MetricsReporter, Npgsql";

    public static readonly List<LibraryUse> Rows = [];

    public static readonly LibraryUse Driver = Rows.Guarantee(
        "Loads the driver, identifies a session, and separates the statements of a batch.",
        "A database with this driver is rejected.").FromMajor(10);

    public static readonly NamedMember
        Factory = Driver.Field("Npgsql.NpgsqlFactory, Npgsql", "Instance"),
        ConnectionType = Driver.Type(Connection),
        KeywordsType = Driver.Type(Keywords),
        ProcessId = Driver.Property(Connection, "ProcessID", "Int32"),
        ErrorBarriers = Driver.Property(Batch, "EnableErrorBarriers", "Boolean");

    public static readonly LibraryUse Notices = Rows.Guarantee(
        "Sees that a commit's wait for a synchronous standby was cancelled.",
        "Servers with synchronous standbys are rejected.");

    public static readonly NamedMember
        NoticeEvent = Notices.Event(Connection, "Notice", "NoticeEventHandler"),
        Notice = Notices.Property("Npgsql.NpgsqlNoticeEventArgs, Npgsql", "Notice", "PostgresNotice"),
        NoticeRoutine = Notices.Property("Npgsql.PostgresNotice, Npgsql", "Routine", "String");

    public static readonly LibraryUse Errors = Rows.Guarantee(
        "Tells an error of the server from one of a pooler.",
        "The outcome of a commit on a session that has ended is unknown.");

    public static readonly NamedMember
        ErrorRoutine = Errors.Property("Npgsql.PostgresException, Npgsql", "Routine", "String");

    public static readonly LibraryUse Standby = Rows.Guarantee(
        "Sees that a server is a standby.", "A serializable transaction takes another round trip.");

    public static readonly NamedMember
        ServerParameters = Standby.Property(Connection, "PostgresParameters", "IReadOnlyDictionary`2");

    public static readonly LibraryUse Timeouts = Rows.Convenience(
        "Closes the socket of a commit that has timed out.", "A commit that hangs waits for the server.");

    public static readonly NamedMember
        Connector = Timeouts.Property(Connection, "Connector", "NpgsqlConnector"),
        Socket = Timeouts.Field(Session, "_socket", "Socket"),
        CommandTimeout = Timeouts.Property(Connection, "CommandTimeout", "Int32");

    public static readonly LibraryUse Assisted = Rows.Guarantee(
        "Disconnects the enlisted connections of a scope that has timed out.",
        "Assisted mode is rejected, because a transaction could commit in only some of its databases.",
        Socket, NoticeEvent, Notice, NoticeRoutine);

    public static readonly NamedMember
        EnlistedConnector = Assisted.Field("Npgsql.VolatileResourceManager, Npgsql", "_connector", "NpgsqlConnector"),
        ConnectorOwner = Assisted.Property(Session, "Connection");

    public static readonly LibraryUse Handlers = Rows.Guarantee(
        "Asks whether a connection that has enlisted in RunAsync has written.",
        "Such a connection fails the transaction, even if it only reads.", EnlistedConnector);

    public static readonly NamedMember CreateCommand = Handlers.Method(Session, "CreateCommand", "String");

    public static readonly LibraryUse Writes = Rows.Guarantee(
        "Sees that a command has run on an enlisted connection.", NameTable.NoStart, EnlistedConnector);

    public static readonly NamedMember Backend = Writes.Property(Session, "BackendProcessId", "Int32");

    public static readonly LibraryUse OptOuts = Rows.Guarantee(
        "Finds the pool of a session, to see whether its connection string turns enlistment off.",
        NameTable.NoStart, Backend);

    public static readonly NamedMember
        Reporters = OptOuts.Field(Reporter, "Reporters", "List`1"),
        ReportedSource = OptOuts.Field(Reporter, "_dataSource", "NpgsqlDataSource"),
        SourceName = OptOuts.Property(Source, "Name", "String"),
        PooledSessions = OptOuts.Field("Npgsql.PoolingDataSource, Npgsql", "Connectors", "NpgsqlConnector[]");

    public static readonly LibraryUse Votes = Rows.Convenience(
        "Votes for an enlisted connection that has failed.",
        "In assisted mode a connection that fails to prepare keeps its locks until it is closed.");

    public static readonly NamedMember
        IsReady = Votes.Property(Session, "IsReady", "Boolean"),
        IsBroken = Votes.Property(Session, "IsBroken", "Boolean");

    public static readonly LibraryUse Enlisted = Rows.Convenience(
        "Finds the database and the pool size of an enlisted connection.",
        "Errors do not name that database, and assisted mode does not adapt to the size of its pool.");

    public static readonly NamedMember
        ConnectorSettings = Enlisted.Property(Session, "Settings"),
        Host = Enlisted.Property(Keywords, "Host"),
        Port = Enlisted.Property(Keywords, "Port"),
        Database = Enlisted.Property(Keywords, "Database"),
        Pooling = Enlisted.Property(Keywords, "Pooling", "Boolean"),
        MaxPoolSize = Enlisted.Property(Keywords, "MaxPoolSize", "Int32");

    public static readonly LibraryUse States = Rows.Convenience(
        "Sees that a statement has failed, and sends a query together with the next one.",
        "A failure on a driver's connection is seen only at the commit, and tagging a session takes a round trip.",
        Connector);

    public static readonly NamedMember
        Status = States.Property(Session, "TransactionStatus", "TransactionStatus"),
        Idle = States.Field(Statuses, "Idle"),
        Pending = States.Field(Statuses, "Pending"),
        InTransaction = States.Field(Statuses, "InTransactionBlock"),
        Failed = States.Field(Statuses, "InFailedTransactionBlock"),
        Prepend = States.Method(Session, "PrependInternalMessage", "Byte[], Int32");

    public static readonly LibraryUse Activity = Rows.Convenience(
        "Sees that a statement is running.",
        "Only a timeout ends a deadlock of a statement on the driver's own connection.");

    public static readonly NamedMember FullState = Activity.Property(Connection, "FullState", "ConnectionState");

    public static readonly LibraryUse Direct = Rows.Convenience(
        "[Sends a commit as simple queries](../internals/adr/0042-commits-as-simple-queries.md).",
        "Commits take more CPU time.",
        Connector, Status, NoticeEvent, Notice, NoticeRoutine).OnlyWithMajors(10, 11);

    public static readonly NamedMember
        StartUserAction = Direct.Method(Session, "StartUserAction", "CancellationToken, Boolean").Before(11),
        StartTimed = Direct.Method(Session, "StartUserAction", "CancellationToken, Boolean, Nullable`1").Since(11),
        Write = Direct.Method(Session, "WritePregenerated", "Byte[], Boolean, CancellationToken"),
        Flush = Direct.Method(Session, "Flush", "Boolean, CancellationToken"),
        ReadMessage = Direct.Method(Session, "ReadMessage", "Boolean, DataRowLoadingMode"),
        MessageCode = Direct.Property("Npgsql.IBackendMessage, Npgsql", "Code"),
        CommandLogger = Direct.Property(Session, "CommandLogger", "ILogger"),
        ReadBuffer = Direct.Property(Session, "ReadBuffer"),
        ReadInt16 = Direct.Method(Buffer, "ReadInt16", ""),
        ReadInt32 = Direct.Method(Buffer, "ReadInt32", ""),
        ReadString = Direct.Method(Buffer, "ReadString", "Int32");

    public static readonly LibraryUse Lending = Rows.Guarantee(
        "[Hands out a real `NpgsqlConnection`](../internals/adr/0016-lent-connections.md).",
        "Code that needs an NpgsqlConnection cannot get one in a transaction.");

    public static readonly NamedMember
        Closing = Lending.Field(Connection, "_closing", "Int32"),
        StateField = Lending.Field(Connection, "_fullState", "ConnectionState"),
        EnlistedTransaction = Lending.Field(Connection, "<EnlistedTransaction>k__BackingField", "Transaction"),
        CachedCommand = Lending.Field(Connection, "<CachedCommand>k__BackingField"),
        CachedBatch = Lending.Field(Connection, "<CachedBatch>k__BackingField");

    public static readonly LibraryUse Returning = Rows.Guarantee(
        "Sees that such a connection was disposed of.",
        "A connection from OpenNpgsql counts as in use until its transaction ends.");

    public static readonly NamedMember Disposed = Returning.Field(Connection, "_disposed", "Boolean");

    public static readonly LibraryUse Subclasses = Rows.Convenience(
        "Derives from the driver's command and batch.", "A command of Ccr cannot be cast to the driver's class.");

    public static readonly NamedMember
        CommandMethods = Subclasses.Method(Command, "*"),
        NewCommand = Subclasses.Constructor(Command, "String, NpgsqlConnection"),
        BatchMethods = Subclasses.Method(Batch, "*"),
        NewBatch = Subclasses.Constructor(Batch, "NpgsqlConnection, NpgsqlTransaction");

    public static readonly LibraryUse Pools = Rows.Convenience(
        "Opens a connection outside a full pool, clears a pool, and reports a full one.",
        "Only a timeout ends a deadlock of pools, or the error has another type.");

    public static readonly NamedMember
        Settings = Pools.Property(Source, "Settings", "NpgsqlConnectionStringBuilder"),
        Configuration = Pools.Property(Source, "Configuration"),
        CloneSettings = Pools.Method(Keywords, "Clone", ""),
        NewUnpooled = Pools.Constructor("Npgsql.UnpooledDataSource, Npgsql"),
        NewMultiHost = Pools.Constructor("Npgsql.NpgsqlMultiHostDataSource, Npgsql"),
        Clear = Pools.Method(Source, "Clear", ""),
        ClearPool = Pools.Method(Connection, "ClearPool"),
        CloneWith = Pools.Method(Connection, "CloneWith", "String"),
        NewError = Pools.Constructor("Npgsql.NpgsqlException, Npgsql", "String, Exception");

    public static readonly LibraryUse Sources = Rows.Convenience(
        "Finds a connection's data source.",
        "A DbContext that writes through the Source of a database gets another warning.");

    public static readonly NamedMember DataSource = Sources.Field(Connection, "_dataSource");

    public static readonly LibraryUse Readers = Rows.Guarantee(
        "Separates a closed reader from its session.",
        "The pool is cleared after each transaction, so that no session is used again.");

    public static readonly NamedMember
        UnbindReader = Readers.Method("Npgsql.NpgsqlDataReader, Npgsql", "UnbindIfNecessary", "");

    public static readonly LibraryUse Initializers = Rows.Guarantee(
        "Finds the initializer of a data source, which may change a session's settings.",
        "Ccr assumes that there is an initializer. ConfigureDataSource of EF Core is rejected.");

    public static readonly NamedMember
        Initializer = Initializers.Property(Source, "ConnectionInitializer"),
        InnerBuilder = Initializers.Field(Builder, "_internalBuilder", "NpgsqlSlimDataSourceBuilder"),
        NewBuilder = Initializers.Constructor(Builder, "String"),
        BuilderString = Initializers.Property(Builder, "ConnectionString", "String");

    public static readonly LibraryUse Features = Rows.Guarantee(
        "Compares what a DbContext configures with Ccr's data source.",
        "ConfigureDataSource, MapEnum and the plugins of EF Core are rejected.",
        Configuration, InnerBuilder, NewBuilder);

    public static readonly NamedMember
        BuilderKeywords = Features.Property(Builder, "ConnectionStringBuilder", "NpgsqlConnectionStringBuilder"),
        Prepare = Features.Method("Npgsql.NpgsqlSlimDataSourceBuilder, Npgsql", "PrepareConfiguration", ""),
        AllSettings = Features.Property(SourceOptions, "*"),
        Resolvers = Features.Property(SourceOptions, "ResolverChain"),
        JsonOptions = Features.Field(JsonResolver, "_serializerOptions"),
        DefaultJsonOptions = Features.Field(JsonResolver, "DefaultSerializerOptions"),
        UserMappings = Features.Field("Npgsql.TypeMapping.UserTypeMapper+Resolver, Npgsql", "_userTypeMappings"),
        MappedType = Features.Property("Npgsql.TypeMapping.UserTypeMapping, Npgsql", "ClrType", "Type");

    public static readonly LibraryUse Copies = Rows.Guarantee(
        "Copies a data source that the application has built.",
        "A database can be added only by its connection string.",
        Settings, Configuration);

    public static readonly NamedMember
        CloneConfiguration = Copies.Method(SourceOptions, "<Clone>$", ""),
        NewPooled = Copies.Constructor("Npgsql.PoolingDataSource, Npgsql");

    public static readonly LibraryUse Quiet = Rows.Convenience(
        "Turns logging and tracing off for Ccr's own connections.",
        "Background statements appear in the application's logs and traces.");

    public static readonly NamedMember
        LoggingOptions = Quiet.Property(SourceOptions, "LoggingConfiguration"),
        TracingOptions = Quiet.Property(SourceOptions, "TracingOptions");

    /// <summary>Not among the rows, because only the sidecar needs this, and it ships its own Npgsql.</summary>
    public static readonly LibraryUse Sidecar = new List<LibraryUse>().Guarantee(
        "Lends a session's stream.", "The sidecar does not start.", Connector, Status, InTransaction, Flush);

    public static readonly NamedMember
        Stream = Sidecar.Field(Session, "_stream", "Stream"),
        HeldResponses = Sidecar.Property(Session, "PendingPrependedResponses", "Int32"),
        Break = Sidecar.Method(Session, "Break", "Exception, Boolean"),
        SendCancel = Sidecar.Method(Session, "PerformPostgresCancellation", ""),
        HasSentCancel = Sidecar.Property(Session, "PostgresCancellationPerformed", "Boolean");

    public static readonly LibraryUse Types = Rows.Convenience(
        "Loads the types that a migration has created.", "New types are unknown until the program restarts.");

    public static readonly NamedMember ReloadTypes = Types.Method(Connection, "ReloadTypes", "");
}
