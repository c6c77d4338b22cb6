using System.Data.Common;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.Logging;

namespace Ccr.EntityFrameworkCore;

/// <summary>Adapts the providers of one-phase databases to a connection that joins transactions by itself.</summary>
internal static class OnePhaseProviders
{
    private static readonly ConditionalWeakTable<DbConnection, object?> Initialized = [];

    /// <summary>SQLite's provider throws in a TransactionScope, and warns of a connection of another class.</summary>
    public static void IgnoreWarnings(DbContextOptionsBuilder options, RelationalOptionsExtension provider)
    {
        EventId[] own = provider.GetType().Assembly.GetType("Microsoft.EntityFrameworkCore.Diagnostics.SqliteEventId")
            ?.GetField("UnexpectedConnectionTypeWarning")?.GetValue(null) is EventId id ? [id] : [];
        options.ConfigureWarnings(warnings => warnings.Ignore([RelationalEventId.AmbientTransactionWarning, .. own]));
    }

    /// <summary>SQLite's provider defines functions on each connection, for decimals and regular expressions.</summary>
    public static Action<DbConnection>? InitializerOf(IRelationalConnection connection) => connection.GetType()
        .GetMethod("InitializeDbConnection", BindingFlags.Instance | BindingFlags.NonPublic, [typeof(DbConnection)])
        is not { } initialize ? null : session =>
        {
            if (Initialized.TryAdd(session, null))
            {
                initialize.Invoke(connection, BindingFlags.DoNotWrapExceptions, null, [session], null);
            }
        };
}
