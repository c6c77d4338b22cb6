using System.Data.Common;
using System.Runtime.InteropServices;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Os;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Ccrctl.Store;

/// <summary>A connection that only <see cref="WriteAsync"/> can write with. Each failure ends the command.</summary>
internal sealed class ReadOnlyDatabase : IAsyncDisposable
{
    /// <summary>The subject of the messages about a log store.</summary>
    public const string Store = "The store";

    private readonly string _subject;
    private readonly DbDataSource _source;
    private readonly DbConnection _connection;
    private bool _isReleased;

    private ReadOnlyDatabase(string subject, DatabaseKind kind, DbDataSource source) =>
        (_subject, Kind, _source, _connection) = (subject, kind, source, source.CreateConnection());

    public DatabaseKind Kind { get; }

    /// <summary>The driver's connection string, with its password.</summary>
    public string ConnectionString { get; private init; } = "";

    /// <summary>Its name on the server.</summary>
    public string Name => _connection.Database;

    /// <summary>Connects to a primary: a standby may lag, and shows neither sessions nor prepared branches.</summary>
    /// <param name="subject">Begins each message: "The store".</param>
    /// <param name="text">A connection string or a URL. No message repeats it.</param>
    /// <param name="kindName">Null: that of the URL, or else PostgreSQL.</param>
    /// <param name="cancel">Ends the wait.</param>
    public static async Task<ReadOnlyDatabase> ConnectAsync(
        string subject, string text, string? kindName, CancellationToken cancel)
    {
        DatabasesOptions known = new();
        known.LoadDrivers();
        kindName ??= ConnectionUrl.KindOf(text) ?? ConnectionUrl.PostgreSql;
        DatabaseKind kind = known.Kinds.Find(kindName)
            ?? throw new CommandFailedException(ExitCodes.Usage, known.Kinds.NoSuchKind(kindName));
        ReadOnlyDatabase database = new(subject, kind, SourceOf(subject, text, kind, known.Drivers[kind.Name]))
        {
            ConnectionString = ConnectionUrl.ToConnectionString(text, kind.Name),
        };
        try
        {
            return await database.UseAsync(
                async connection =>
                {
                    await connection.OpenAsync(cancel);
                    await kind.Dialect.RequirePrimaryAsync(connection, cancel);
                    return database;
                },
                cancel);
        }
        catch
        {
            await database.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs queries in one read-only transaction, so that all see the same moment.</summary>
    public Task<T> ReadAsync<T>(Func<DbConnection, Task<T>> read, CancellationToken cancel) => UseAsync(
        async connection =>
        {
            await Sql.ExecuteAsync(connection, Kind.Store!.BeginSnapshot, cancel);
            T result = await read(connection);
            await Sql.ExecuteAsync(connection, "ROLLBACK", cancel);
            return result;
        },
        cancel);

    /// <summary>Runs queries without a transaction, so that the server may reject one of them.</summary>
    public Task<T> AskAsync<T>(Func<DbConnection, Task<T>> ask, CancellationToken cancel) => UseAsync(ask, cancel);

    /// <summary>Runs statements in one transaction, and commits it.</summary>
    public Task<T> WriteAsync<T>(Func<DbConnection, Task<T>> write, CancellationToken cancel) => UseAsync(
        async connection =>
        {
            await Sql.ExecuteAsync(connection, "START TRANSACTION READ WRITE", cancel);
            T result = await write(connection);
            await Sql.ExecuteAsync(connection, "COMMIT", cancel);
            return result;
        },
        cancel,
        "changed");

    /// <summary>Closes the connection until its next use.</summary>
    public Task ReleaseAsync()
    {
        _isReleased = true;
        return _connection.CloseAsync();
    }

    /// <summary>Opens a further connection, which the caller disposes of. It throws what the driver throws.</summary>
    public Task<DbConnection> OpenAnotherAsync(CancellationToken cancel) =>
        ConnectWait.OpenAsync(_source.CreateConnection(), cancel);

    /// <summary>The branches that are prepared in this database.</summary>
    public Task<PreparedBranch[]> ScanAsync(CancellationToken cancel) => UseAsync<PreparedBranch[]>(
        async connection => [.. (await Kind.Dialect.ScanAsync(connection, cancel)).Where(one => one.IsHere)], cancel);

    /// <summary>Their locks, and the sessions that wait for those.</summary>
    public Task<IReadOnlyList<OrphanDetails>> LocksAsync(CancellationToken cancel) =>
        UseAsync(connection => Kind.Dialect.OrphansAsync(connection, cancel), cancel);

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _source.DisposeAsync();
    }

    private static DbDataSource SourceOf(string subject, string text, DatabaseKind kind, DbProviderFactory driver)
    {
        // The option names only the store's kind.
        string otherKind = " MariaDB and MySQL need a URL such as mariadb://USER:PASSWORD@HOST/DATABASE"
            + (subject == Store ? ", or --kind." : ".");
        try
        {
            text = DriverKeywords.Assign(driver.CreateConnectionStringBuilder()!, text, kind.Name);
        }
        catch (ArgumentException e)
        {
            throw new CommandFailedException(
                ExitCodes.Usage,
                $"{subject} has a wrong connection string. {e.Message}"
                + (driver is NpgsqlFactory && ConnectionUrl.KindOf(text) is null ? otherKind : ""));
        }

        try
        {
            return driver is NpgsqlFactory ? PostgreSql(text) : Unpooled(driver, text);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The driver's message would quote the text, where an unquoted password can look like a keyword.
            throw new CommandFailedException(
                ExitCodes.Usage,
                $"{subject} has a connection string that is not valid for {kind.Dialect.Product}. Write Host=...;"
                + $"Database=...;Username=...;Password=..., or a URL.{otherKind}");
        }
    }

    private static DbDataSource Unpooled(DbProviderFactory driver, string text)
    {
        DbConnectionStringBuilder settings = driver.CreateConnectionStringBuilder()!;
        settings.ConnectionString = text;
        settings["Pooling"] = false;
        return driver.CreateDataSource(settings.ConnectionString);
    }

    // The slim builder keeps the native program small.
    private static NpgsqlDataSource PostgreSql(string text)
    {
        NpgsqlSlimDataSourceBuilder builder = new(text);
        builder.ConnectionStringBuilder.ApplicationName = "ccrctl";
        builder.ConnectionStringBuilder.Enlist = false;
        builder.ConnectionStringBuilder.Pooling = false;
        if (builder.ConnectionStringBuilder.GssEncryptionMode == GssEncryptionMode.Prefer && Platform.IsLinux
            && !NativeLibrary.TryLoad("libgssapi_krb5.so.2", out _))
        {
            // The attempt would only print an error. The container images of .NET lack this library.
            builder.ConnectionStringBuilder.GssEncryptionMode = GssEncryptionMode.Disable;
        }

        return builder.EnableTransportSecurity().EnableIntegratedSecurity()
            .ConfigureTypeLoading(types => types.EnableTypeLoading(false)).Build();
    }

    private async Task<T> UseAsync<T>(Func<DbConnection, Task<T>> use, CancellationToken cancel, string verb = "read")
    {
        try
        {
            if (_isReleased)
            {
                await _connection.OpenAsync(cancel);
                _isReleased = false;
            }

            return await use(_connection);
        }
        catch (Exception e) when (e is not CommandFailedException && !cancel.IsCancellationRequested)
        {
            // 42P01 and 42S02: no such table.
            throw e is DbException { SqlState: "42P01" or "42S02" }
                ? new CommandFailedException(
                    ExitCodes.Refused,
                    $"The database {Name} has no log store. A replica's startup log names the database that has it.")
                : new CommandFailedException(
                    e is DbException { SqlState: ['4', '2', ..] } ? ExitCodes.Refused : ExitCodes.Unreachable,
                    $"{_subject} cannot be {verb}. {Printable.Clause(e.Message.ReplaceLineEndings(" "))}."
                    + (DatabaseErrors.IsSessionLimit(e) ? SessionLimitAdvice : ""));
        }
    }

    private string SessionLimitAdvice => " The server has no free connection for this user, so transactions may fail "
        + "too. An administrator has reserved connections, and sees who holds the others with '"
        + (Kind.Name == ConnectionUrl.PostgreSql
            ? "SELECT usename, application_name, count(*) FROM pg_stat_activity GROUP BY 1, 2"
            : "SHOW PROCESSLIST")
        + "'. Make the applications' pools smaller, or raise max_connections or the user's limit.";
}
