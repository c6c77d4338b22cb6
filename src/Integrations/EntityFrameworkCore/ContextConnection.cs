using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.EntityFrameworkCore.Runs;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Chooses the connection of one context. The last choice wins, as in EF Core. If that choice names a database of Ccr,
/// the context gets a joining connection. Otherwise the context keeps the provider's connection
/// (docs/internals/adr/0018).
/// </summary>
internal sealed class ContextConnection(IServiceProvider context, IDbContextOptions options)
    : DbConnectionInterceptor, IResettableService
{

    private readonly CcrOptionsExtension _ccr = options.FindExtension<CcrOptionsExtension>()!;
    private readonly RelationalOptionsExtension _provider = RelationalOptionsExtension.Extract(options);
    private IRelationalConnection? _connection;
    private DbDataSource? _laterSource;
    private JoiningConnection? _joining;
    private string? _rejection;

    /// <summary>A later string in the options that differs from Ccr's only in its user or time zone.</summary>
    private string? _withOtherUser;

    /// <summary>True if the provider was given a connection string, a connection or a source after UseCcr.</summary>
    public bool HasLaterChoice => _provider.Connection != _ccr.Placeholder || SourceIn(_provider) is not null;

    private JoiningDataSource Home => _ccr.Source;

    private ILogger Logger => context.GetRequiredService<ILoggerFactory>().CreateLogger("Ccr.EntityFrameworkCore");

    public static DbDataSource? SourceIn(RelationalOptionsExtension provider) => EfCorePrivateApi.SourceIn(provider);

    /// <summary>Sets up the connection service that the provider has just made.</summary>
    public IRelationalConnection Attach(IRelationalConnection connection)
    {
        _connection = connection;
        BranchAwareConnection.Attach(connection, context.GetRequiredService<ContextRuns>());
        if (_ccr.IsFirst(nameof(EfCorePrivateApi)))
        {
            LineLog log = new(context.GetRequiredService<ILoggerFactory>().CreateLogger("Ccr.EntityFrameworkCore"));
            foreach ((LogLevel level, string problem) in NameTable.Problems(EfCoreNames.Rows))
            {
                log.WriteOnce(level, problem);
            }
        }

        if (DatabaseHost.Of(Home.Database)?.Databases.Contains(Home.Database) != true)
        {
            options.FindExtension<CoreOptionsExtension>()?.ApplicationServiceProvider?.GetService<DatabaseHost>()
                ?.Adopt(Home.Database);
        }

        if (ChosenBy(connection) is not { } source)
        {
            if (_laterSource is not null && connection.DbConnection == _ccr.Placeholder)
            {
                connection.SetDbConnection(null, contextOwnsConnection: true); // EF Core then uses the data source
            }

            return connection;
        }

        _rejection = ProviderDataSource.Check(_provider, source, context);
        if (_ccr.ReplacesAnother && !HasLaterChoice)
        {
            throw new InvalidOperationException(
                $"The provider of {connection.Context.GetType().Name} was given another server, database, user or "
                + $"session setting than {Home.Database.Name} has, and UseCcr would replace that. Remove the "
                + "provider's connection string, as in UseNpgsql().UseCcr(...), or give the same one to Ccr.");
        }

        // Interceptors are called when EF Core first needs the connection. The tenant may not be known before that.
        bool isIntercepted =
            context.GetRequiredService<IInterceptors>().Aggregate<IDbConnectionInterceptor>() is not null;
        connection.SetDbConnection(isIntercepted ? null : Create(), contextOwnsConnection: true);
        connection.ConnectionString = _withOtherUser ?? source.ConnectionString; // may be logged: no password
        return connection;
    }

    /// <summary>Runs after the application's interceptors.</summary>
    public override InterceptionResult<DbConnection> ConnectionCreating(
        ConnectionCreatingEventData eventData, InterceptionResult<DbConnection> result)
    {
        if (eventData.ConnectionId != _connection?.ConnectionId)
        {
            return result; // for CREATE DATABASE or DROP DATABASE
        }

        string? chosen = _connection.ConnectionString;
        if (result is { HasResult: true, Result: var supplied })
        {
            chosen = IsDriverConnection(supplied) && supplied.State == ConnectionState.Closed
                ? Home.Find(supplied.ConnectionString)?.FullString
                : null;
        }
        else if ((HasLaterChoice || EfCoreNames.ConnectionSource.ValueOf(_connection) is not null)
            && chosen != _withOtherUser)
        {
            chosen = Home.Find(chosen)?.FullString;
        }

        if (chosen is null)
        {
            return result;
        }

        JoiningConnection joining = Create();
        joining.ConnectionString = chosen;
        return InterceptionResult<DbConnection>.SuppressWithResult(joining);
    }

    /// <inheritdoc/>
    public override InterceptionResult ConnectionOpening(
        DbConnection connection, ConnectionEventData eventData, InterceptionResult result)
    {
        if (eventData.ConnectionId == _connection?.ConnectionId && IsDriverConnection(connection))
        {
            OnUnmanagedOpen();
        }

        return result;
    }

    /// <inheritdoc/>
    public override ValueTask<InterceptionResult> ConnectionOpeningAsync(
        DbConnection connection, ConnectionEventData eventData, InterceptionResult result,
        CancellationToken cancellationToken = default) => new(ConnectionOpening(connection, eventData, result));

    /// <summary>
    /// Calls an interceptor again with the driver's connection, after it has failed to cast the joining connection to
    /// the driver's class.
    /// </summary>
    public DbConnection CallWithDriver(JoiningConnection joining, Func<DbConnection, DbConnection> created)
    {
        DbConnection driver = joining.DriverConnection;
        string before = driver.ConnectionString;
        created(driver);
        if (driver.ConnectionString is var after && after != before)
        {
            driver.ConnectionString = before;
            joining.ConnectionString = after;
        }

        if (_ccr.IsFirst(nameof(ContextLog.InterceptorCasts)))
        {
            ContextLog.InterceptorCasts(Logger, _connection!.Context.GetType().Name);
        }

        return joining;
    }

    /// <summary>Called when the context returns to its pool.</summary>
    public void ResetState() => _joining?.ForgetSettings();

    /// <inheritdoc/>
    public Task ResetStateAsync(CancellationToken cancellationToken = default)
    {
        ResetState();
        return Task.CompletedTask;
    }

    private JoiningDataSource? ChosenBy(IRelationalConnection connection)
    {
        _laterSource = SourceIn(_provider);
        if (_laterSource is null && _provider.Connection is null && Home.DiffersInUser(connection.ConnectionString))
        {
            _withOtherUser = connection.ConnectionString; // as scaffolding leaves it in OnConfiguring
            return Home;
        }

        return _laterSource is JoiningDataSource joining ? joining
            : _laterSource is not null ? Home.Find(_laterSource.ConnectionString)
            : _provider.Connection is null ? Home.Find(connection.ConnectionString)
            : _provider.Connection == _ccr.Placeholder ? Home
            : null;
    }

    private JoiningConnection Create()
    {
        _joining = JoiningConnection.ForContext(_laterSource as JoiningDataSource ?? Home, OnUnmanagedOpen, IsKeptOpen);
        _joining.Context = context.GetRequiredService<ContextRuns>();
        _joining.Rejection = _rejection;
        _joining.OtherUser = _withOtherUser;
        _joining.Initialize = Home.Database.Outcomes is null ? null : EfCorePrivateApi.InitializerOf(_connection!);
        return _joining;
    }

    private bool IsKeptOpen() => EfCorePrivateApi.IsKeptOpen(_connection);

    private bool IsDriverConnection(DbConnection connection) =>
        connection.GetType().Assembly == Home.Driver.GetType().Assembly;

    /// <summary>
    /// Called when the context opens a connection that Ccr does not manage. A driver enlists in a scope by itself, but
    /// cannot join Ccr's other transactions.
    /// </summary>
    private void OnUnmanagedOpen()
    {
        string name = _connection!.Context.GetType().Name;
        WorkPlace place = TransactionContext.Locate();
        if (place is WorkPlace.Entered entered)
        {
            entered.Use();
            throw new InvalidOperationException(
                $"{name} was pointed from {Home.Database.Name} to a connection that Ccr does not manage, so it cannot "
                + "join this transaction, and nothing was executed. Pass that database to UseCcr. For work that "
                + "commits on its own, use CcrAmbient.EnterNothing().");
        }

        if (place.Scope is { } scope)
        {
            TransactionContext.Scopes?.Guard(scope, $"the database to which {name} was pointed");
        }
    }
}
