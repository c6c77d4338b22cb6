using System.Data.Common;
using System.Reflection;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EntityFrameworkCore;

/// <summary>The private members of EF Core that Ccr uses.</summary>
internal static class EfCorePrivateApi
{
    private const string Core = "Microsoft.EntityFrameworkCore";
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly FieldInfo? OpenedCount = typeof(RelationalConnection).GetField("_openedCount", Private);
    private static readonly FieldInfo? IsOpenedByContext =
        typeof(RelationalConnection).GetField("_openedInternally", Private);

    private static readonly ConditionalWeakTable<DbConnection, object?> Initialized = [];

    public static PrivateUse[] Table =>
    [
        new($"{Core}.Relational", "Sees that the application has called `OpenConnection`.",
            "A connection that the application has opened is closed when its transaction ends.",
            $"{Core}.Storage.RelationalConnection _openedCount _openedInternally"),
        new(Core, "Calls an interceptor again with the driver's connection.",
            "An interceptor that casts the connection to the driver's class fails.",
            $"{Core}.Diagnostics.EventData _eventDefinition"),
        new(Core, "Derives from the provider's retrying strategy.", "EnableRetryOnFailure cannot be used.",
            $"{Core}.Storage.ExecutionStrategy ShouldRetryOn"),
        new($"{Core}.Sqlite", "Defines the provider's functions on a connection.",
            "Queries with decimals or regular expressions fail.",
            $"{Core}.Sqlite.Storage.Internal.SqliteRelationalConnection InitializeDbConnection"),
    ];

    /// <summary>EF Core has no event for CloseConnection on a connection that its transaction has closed.</summary>
    public static bool IsKeptOpen(IRelationalConnection? connection) => connection is RelationalConnection
        && IsOpenedByContext?.GetValue(connection) is true && OpenedCount?.GetValue(connection) is > 0;

    /// <summary>SQLite's provider defines functions on each connection, for decimals and regular expressions.</summary>
    public static Action<DbConnection>? InitializerOf(IRelationalConnection connection) => connection.GetType()
        .GetMethod("InitializeDbConnection", Private, [typeof(DbConnection)])
        is not { } initialize ? null : session =>
        {
            if (Initialized.TryAdd(session, null))
            {
                initialize.Invoke(connection, BindingFlags.DoNotWrapExceptions, null, [session], null);
            }
        };

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_eventDefinition")]
    public static extern ref EventDefinitionBase DefinitionOf(EventData data);
}
