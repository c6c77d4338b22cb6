using System.Data;
using System.Data.Common;
using System.Reflection;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>The connection pool of a database's driver: its limits, its errors, and connections outside it.</summary>
internal sealed class DriverPool
{
    public const int BackendExitMs = 200;

    private const int ClearIntervalMs = 10_000;

    private static readonly TimeSpan EndSessionTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly XaDatabase _database;
    private readonly bool _enlists;
    private DbDataSource? _unpooled;
    private long _mayClearAtMs;

    public DriverPool(XaDatabase database, DriverSettings settings, bool isWriteLock = false)
    {
        _database = database;

        // An unknown driver may enlist by default without showing it in its settings, as Firebird's does.
        _enlists = database.Local is { } local && local.GetType().Assembly != typeof(DriverPool).Assembly;
        IsWriteLock = isWriteLock;
        Size = isWriteLock ? 1
            : settings.IsOn("Pooling")
                && (settings.Number("Maximum Pool Size") ?? settings.Number("Max Pool Size")) is > 0 and int size ? size
            : int.MaxValue;
        TimeoutSeconds = settings.Number(isWriteLock ? "Default Timeout" : "Timeout")
            ?? settings.Number("Connection Timeout") ?? 0;
        Server = $"{settings.ValueOf("Host")}:{settings.ValueOf("Port")}";
        Catalog = $"{settings.ValueOf("Database")}";
        CreateUnpooled = UnpooledNpgsql.FactoryFor(database.Source);
    }

    public string Database => _database.Name;

    public TimeProvider Time => _database.Time;

    /// <summary>Equal for pools that share a server's connections, if their connection strings agree.</summary>
    public string Server { get; }

    /// <summary>This database, and the application's others on its <see cref="Server"/>.</summary>
    public IEnumerable<XaDatabase> OfSameServer =>
        _database.Related.Union([_database]).Where(one => one.Pool.Driver.Server == Server);

    /// <summary>The server's name for the database.</summary>
    public string Catalog { get; }

    public int Size { get; }

    /// <summary>
    /// True if the pool has size 1, and stands for the database's write lock. The driver would poll for that lock.
    /// </summary>
    public bool IsWriteLock { get; }

    /// <summary>How long the driver waits for a connection; 0 for no limit.</summary>
    public int TimeoutSeconds { get; }

    /// <summary>Builds the application's data source again, without a pool. Null if there is no way.</summary>
    public Func<DbDataSource>? CreateUnpooled { get; set; }

    /// <summary>True if an unpooled connection has the application's type mappings and session settings.</summary>
    public bool CanBypass => (CreateUnpooled is not null && !IsWriteLock)
        || MySqlNames.SourceType.IsTypeOf(_database.Source); // MySqlConnector's cloned connections keep the callbacks

    public ValueTask<DbConnection> OpenAsync(CancellationToken cancellation)
    {
        if (!_enlists)
        {
            return _database.Source.OpenConnectionAsync(cancellation);
        }

        // The application's own data source must not see the TransactionScope.
        return new(DetachedTask.Run(() => _database.Source.OpenConnectionAsync(cancellation).AsTask()));
    }

    /// <summary>Opens a connection that does not wait for the pool, if the driver has a way.</summary>
    public async ValueTask<DbConnection> OpenUnpooledAsync(CancellationToken cancellation)
    {
        try
        {
            return await ConnectAsync(cancellation).ConfigureAwait(false);
        }
        catch (DbException e) when (IsServerFull(e) && Time.NowMs() >= _mayClearAtMs)
        {
            // After a burst, idle connections of this process may fill the server.
            _mayClearAtMs = Time.NowMs() + ClearIntervalMs;
            foreach (XaDatabase database in OfSameServer)
            {
                database.Pool.Driver.Clear();
            }

            await Time.DelayAsync(BackendExitMs, cancellation).ConfigureAwait(false);
            return await ConnectAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async ValueTask<DbConnection> ConnectAsync(CancellationToken cancellation)
    {
        DbConnection connection;
        lock (_lock)
        {
            connection = (_unpooled ??= CreateUnpooled?.Invoke())?.CreateConnection() ?? Clone();
        }

        try
        {
            await connection.OpenAsync(cancellation).ConfigureAwait(false);
            return connection;
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Stops the timers of the unpooled data source, such as that of a password provider.</summary>
    public void CloseUnpooled()
    {
        lock (_lock)
        {
            _unpooled?.Dispose();
            _unpooled = null;
        }
    }

    public bool IsServerFull(DbException error) => _database.Engine.IsTooManyConnections(error);

    /// <summary>Closes the idle connections now, and the others when they are returned.</summary>
    public void Clear() => DriverInternals.Clear(_database.Source);

    /// <summary>
    /// Makes sure that the session ends when the connection is disposed of. A pool would reset it for its next user,
    /// and after that reset MariaDB cannot commit the session's prepared branch.
    /// </summary>
    public async Task EvictAsync(DbConnection connection)
    {
        if ((connection.State & ConnectionState.Open) == 0)
        {
            return; // the driver knows that the connection is broken
        }

        ClearPoolOf(connection);

        // MySql.Data cannot close a connection in an XA transaction, and other drivers may have no way to clear.
        if (_database.Engine.EndOwnSession is { } sql)
        {
            using CancellationTokenSource deadline = new(EndSessionTimeout, _database.Time);
            await Sql.CommitAsync(connection, sql, deadline.Token).ConfigureAwait(false);
        }
    }

    /// <summary>The error for a full pool. It has the driver's type, which is what programs catch.</summary>
    /// <param name="serverLimit">The connections that the server has accepted, if it has rejected more.</param>
    public Exception Exhausted(int? serverLimit)
    {
        PoolTimeoutException cause = new(IsWriteLock
            ? $"{_database.Name} allows one writing transaction at a time, and was not free within {TimeoutSeconds} s "
                + "(Default Timeout). Keep transactions short, and open it read-only where they only read."
            : $"The connection pool has been exhausted: no connection to {_database.Name} became free within "
            + $"{TimeoutSeconds} s. " + (serverLimit is { } limit
                ? $"Its server accepts only {limit} from this process (max_connections). "
                : $"All {Size} are in use (Maximum Pool Size). ")
            + "More transactions arrive than the database finishes, or some stay open for long.");
        return DriverInternals.PoolErrorOf(_database.Source, cause)
            ?? new XaSessionEndedException(cause.Message, cause) { MayRetry = true };
    }

    /// <summary>ADO.NET has no way to close one pooled connection, but drivers can clear their pools.</summary>
    private static void ClearPoolOf(DbConnection connection)
    {
        if (DriverTraits.SourceOf(connection) is { } source)
        {
            DriverInternals.Clear(source);
        }
        else if (NpgsqlNames.ClearPool.AllIn(connection.GetType()).Cast<MethodInfo>().FirstOrDefault(one =>
            one.IsStatic && one.GetParameters() is [var only] && only.ParameterType.IsInstanceOfType(connection))
            is { } clear)
        {
            // Most drivers have a static ClearPool method.
            clear.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [connection], null);
        }
    }

    /// <summary>
    /// Creates an unpooled connection with CloneWith, which keeps the password. A data source does not expose the
    /// password.
    /// </summary>
    private DbConnection Clone()
    {
        DbConnection pooled = _database.Source.CreateConnection();
        if (MySqlNames.CloneWith.InvokerFor(pooled) is not { } clone)
        {
            return pooled;
        }

        using (pooled)
        {
            return (DbConnection)clone.Invoke(pooled, $"{pooled.ConnectionString};Pooling=false")!;
        }
    }
}
