using System.Data.Common;
using System.Reflection;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EntityFrameworkCore;

/// <summary>The private members of EF Core that Ccr uses.</summary>
internal static class EfCorePrivateApi
{
    private static readonly ConditionalWeakTable<DbConnection, object?> Initialized = [];

    /// <summary>
    /// The data source in a provider's options. Throws if the provider lacks that member, because Ccr would overlook
    /// the data source, and use its own instead.
    /// </summary>
    public static DbDataSource? SourceIn(object options)
    {
        Assembly provider = options.GetType().Assembly;
        EfCoreNames.NpgsqlSources.Require(provider);
        EfCoreNames.MicrotingSources.Require(provider);
        return EfCoreNames.OptionsSource.ValueOf(options) as DbDataSource;
    }

    /// <summary>
    /// True if the application has called OpenConnection, and not yet CloseConnection. This reads private fields,
    /// because EF Core raises no event for CloseConnection on a connection that its transaction has closed.
    /// </summary>
    public static bool IsKeptOpen(IRelationalConnection? connection) => connection is RelationalConnection
        && EfCoreNames.IsOpenedByContext.ValueOf(connection) is true
        && EfCoreNames.OpenedCount.ValueOf(connection) is > 0;

    /// <summary>SQLite's provider defines functions on each connection, for decimals and regular expressions.</summary>
    public static Action<DbConnection>? InitializerOf(IRelationalConnection connection) =>
        EfCoreNames.Initialize.InvokerFor(connection) is not { } initialize ? null : session =>
        {
            if (Initialized.TryAdd(session, null))
            {
                initialize.Invoke(connection, session);
            }
        };
}
