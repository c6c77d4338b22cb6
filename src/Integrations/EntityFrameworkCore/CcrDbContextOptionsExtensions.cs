using System.Runtime.CompilerServices;
using Ccr.EntityFrameworkCore;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr;

/// <summary>Connects a DbContext to a database of Ccr.</summary>
public static class CcrDbContextOptionsExtensions
{
    /// <summary>
    /// Gives each context its own connection to the database. The connection joins the current TransactionScope, the
    /// ambient transaction, or the transaction of a service's caller. Outside these it is an ordinary connection. Works
    /// with AddDbContext, AddDbContextPool and context factories.
    /// </summary>
    /// <param name="options">Options with a provider: call UseNpgsql() or UseMySql(version) first.</param>
    /// <param name="database">
    /// For example CcrRuntime.Database("orders"). A connection string that the provider was given before must name the
    /// same database and user. A later choice of database replaces this one.
    /// </param>
    /// <exception cref="InvalidOperationException">No relational provider was chosen before.</exception>
    public static DbContextOptionsBuilder UseCcr(this DbContextOptionsBuilder options, XaDatabase database)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(database);
        RelationalOptionsExtension provider =
            options.Options.Extensions.OfType<RelationalOptionsExtension>().FirstOrDefault()
            ?? throw new InvalidOperationException(
                "UseCcr must come after the provider: write options.UseNpgsql().UseCcr(database), or "
                + "options.UseMySql(version).UseCcr(database).");

        CcrOptionsExtension ccr = CcrOptionsExtension.For(database, provider, options.Options);
        IDbContextOptionsBuilderInfrastructure builder = options;
        builder.AddOrUpdateExtension(provider.WithConnectionString(null).WithConnection(ccr.Placeholder));
        builder.AddOrUpdateExtension(ccr);
        if (database.Local is not null)
        {
            OnePhaseProviders.IgnoreWarnings(options, provider);
        }

        return options;
    }

    /// <inheritdoc cref="UseCcr(DbContextOptionsBuilder, XaDatabase)"/>
    public static DbContextOptionsBuilder<TContext> UseCcr<TContext>(
        this DbContextOptionsBuilder<TContext> options, XaDatabase database)
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)UseCcr((DbContextOptionsBuilder)options, database);

    /// <summary>Makes the context use a database of AddCcr, and join its transactions.</summary>
    /// <param name="options">The options of a context in the container, after UseNpgsql() or UseMySql(version).</param>
    /// <param name="database">The name under which AddCcr has the database.</param>
    [OverloadResolutionPriority(-1)]
    public static DbContextOptionsBuilder UseCcr(this DbContextOptionsBuilder options, string database)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrWhiteSpace(database);
        IServiceProvider services = options.Options.FindExtension<CoreOptionsExtension>()?.ApplicationServiceProvider
            ?? throw new InvalidOperationException(
                $"UseCcr(\"{database}\") needs a context from AddDbContext, a pool or a factory. Without a container, "
                + $"write UseCcr(ccr.Database(\"{database}\")).");
        return options.UseCcr(services.GetKeyedService<XaDatabase>(database) ?? throw new InvalidOperationException(
            $"UseCcr(\"{database}\") finds no Ccr in the container: call AddCcr, and add the database there."));
    }

    /// <inheritdoc cref="UseCcr(DbContextOptionsBuilder, string)"/>
    [OverloadResolutionPriority(-1)]
    public static DbContextOptionsBuilder<TContext> UseCcr<TContext>(
        this DbContextOptionsBuilder<TContext> options, string database)
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)UseCcr((DbContextOptionsBuilder)options, database);
}
