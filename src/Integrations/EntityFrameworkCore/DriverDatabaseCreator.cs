using System.Data.Common;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Finds, creates and drops the database that the context queries. For these operations, providers cast the connection
/// to the driver's class. So a driver's connection replaces the joining connection. Operations on tables use the
/// context's own connection.
/// </summary>
/// <param name="context">The services of the context.</param>
/// <param name="provider">The provider's creator, on the context's connection.</param>
/// <param name="ccr">The options extension that UseCcr has added.</param>
internal sealed class DriverDatabaseCreator(
    IServiceProvider context, IRelationalDatabaseCreator provider, CcrOptionsExtension ccr)
    : RelationalDatabaseCreator(context.GetRequiredService<RelationalDatabaseCreatorDependencies>())
{
    /// <summary>The connection of the last Exists, whose string an interceptor may have changed on opening.</summary>
    private (DbConnection Driver, JoiningConnection For, string ConnectionString)? _probed;

    private IRelationalCommand? TableQuery => ccr.Database.Engine.ApplicationTableQuery is { } sql
        ? context.GetRequiredService<IRawSqlCommandBuilder>().Build(sql)
        : null;

    private RelationalCommandParameterObject OnContext => new(
        Dependencies.Connection, null, null, Dependencies.CurrentContext.Context, Dependencies.CommandLogger,
        CommandSource.Migrations);

    /// <inheritdoc/>
    public override bool Exists()
    {
        using IRelationalConnection? connection = Connect(isNew: true);
        return CreatorOn(connection).Exists();
    }

    /// <inheritdoc/>
    public override async Task<bool> ExistsAsync(CancellationToken cancellationToken = default)
    {
        using IRelationalConnection? connection = Connect(isNew: true);
        return await CreatorOn(connection).ExistsAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override void Create()
    {
        using IRelationalConnection? connection = Connect();
        CreatorOn(connection).Create();
    }

    /// <inheritdoc/>
    public override async Task CreateAsync(CancellationToken cancellationToken = default)
    {
        using IRelationalConnection? connection = Connect();
        await CreatorOn(connection).CreateAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override void Delete()
    {
        BeforeDelete();
        using IRelationalConnection? connection = Connect();
        CreatorOn(connection).Delete();
    }

    /// <inheritdoc/>
    public override async Task DeleteAsync(CancellationToken cancellationToken = default)
    {
        BeforeDelete();
        using IRelationalConnection? connection = Connect();
        await CreatorOn(connection).DeleteAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>True if the database has a table other than Ccr's own.</summary>
    public override bool HasTables() => provider.HasTables() && (TableQuery is not { } query
        || Dependencies.ExecutionStrategy.Execute(() => query.ExecuteScalar(OnContext)) is not null);

    /// <inheritdoc/>
    public override async Task<bool> HasTablesAsync(CancellationToken cancellationToken = default) =>
        await provider.HasTablesAsync(cancellationToken).ConfigureAwait(false) && (TableQuery is not { } query
            || await Dependencies.ExecutionStrategy
                .ExecuteAsync(cancel => query.ExecuteScalarAsync(OnContext, cancel), cancellationToken)
                .ConfigureAwait(false) is not null);

    /// <inheritdoc/>
    public override void CreateTables() => provider.CreateTables();

    /// <inheritdoc/>
    public override Task CreateTablesAsync(CancellationToken cancellationToken = default) =>
        provider.CreateTablesAsync(cancellationToken);

    /// <inheritdoc/>
    public override string GenerateCreateScript() => provider.GenerateCreateScript();

    /// <summary>
    /// Creates a connection service around a driver's connection. Null if the provider can use the context's own.
    /// </summary>
    private IRelationalConnection? Connect(bool isNew = false)
    {
        IRelationalConnection own = Dependencies.Connection;
        if (own.DbConnection is not JoiningConnection joining)
        {
            if (ccr.Source.Has(own.ConnectionString))
            {
                // An interceptor has supplied the connection, and the provider takes the server from this string.
                own.ConnectionString = own.DbConnection.ConnectionString;
            }

            return null;
        }

        if (isNew || _probed?.For != joining || _probed.Value.ConnectionString != joining.ConnectionString)
        {
            _probed = (joining.CreateDriverConnection(), joining, joining.ConnectionString);
        }

        // If the options have a connection, the provider clones it, with its password, to reach the server.
        DbConnection driver = _probed.Value.Driver;
        var dependencies = context.GetRequiredService<RelationalConnectionDependencies>();
        DbContextOptions options = (DbContextOptions)dependencies.ContextOptions;
        options = options.WithExtension(
            RelationalOptionsExtension.Extract(options).WithConnectionString(null).WithConnection(driver));
        IRelationalConnection other = (IRelationalConnection)ActivatorUtilities.CreateInstance(
            context, own.GetType(), dependencies with { ContextOptions = options });
        other.SetDbConnection(driver, contextOwnsConnection: false);
        other.ConnectionString = driver.ConnectionString; // makes the provider forget any data source
        other.CommandTimeout = own.CommandTimeout;
        return other;
    }

    private IRelationalDatabaseCreator CreatorOn(IRelationalConnection? connection) => connection is null
        ? provider
        : (IRelationalDatabaseCreator)ActivatorUtilities.CreateInstance(context, provider.GetType(), connection);

    private void BeforeDelete()
    {
        DbDataSource? pool = (Dependencies.Connection.DbConnection as JoiningConnection)?.Pool;
        ccr.Database.Outcomes?.CheckAgain();

        // The provider for PostgreSQL clears only the pools that it knows, and Ccr's is not among them.
        pool ??= ccr.Source.Find(Dependencies.Connection.DbConnection.ConnectionString)?.Database.Source;
        if (pool is not null)
        {
            DriverInternals.Clear(pool);
        }
    }
}
