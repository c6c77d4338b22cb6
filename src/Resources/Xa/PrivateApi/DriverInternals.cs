using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Ccr.Resources.Xa;

/// <summary>Private members of the drivers' data sources and transactions.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Optional)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Optional)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = Optional)]
internal static class DriverInternals
{
    private const string Optional = "Each member has a fallback.";
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>MySqlConnector's code for a full pool.</summary>
    private const int UnableToConnect = 1042;

    private static readonly ConcurrentDictionary<Type, FieldInfo?> Initializers = new();

    /// <summary>The exception that the driver throws when its pool is full, or null.</summary>
    public static Exception? PoolErrorOf(DbDataSource source, Exception cause)
    {
        Assembly driver = source.GetType().Assembly;
        return (driver.GetType("MySqlConnector.MySqlErrorCode") is { } code
            ? driver.GetType("MySqlConnector.MySqlException")
                ?.GetConstructor(Members, [code, typeof(string), typeof(Exception)])
                ?.Invoke([Enum.ToObject(code, UnableToConnect), cause.Message, cause])
            : driver.GetType("Npgsql.NpgsqlException")
                ?.GetConstructor([typeof(string), typeof(Exception)])?.Invoke([cause.Message, cause])) as Exception;
    }

    /// <summary>Closes the idle connections of a data source.</summary>
    public static void Clear(DbDataSource source)
    {
        if (source.GetType().GetMethod("Clear", Members, Type.EmptyTypes) is { } clear)
        {
            clear.Invoke(source, BindingFlags.DoNotWrapExceptions, null, null, null); // Npgsql
        }
        else if (DriverTraits.Member(source, "Pool") is { } pool
            && pool.GetType().GetMethod("ClearAsync", Members) is { } clearAsync
            && clearAsync.GetParameters() is [{ ParameterType: { IsEnum: true } behavior }, _]
            && Enum.TryParse(behavior, "Asynchronous", out object? asynchronous))
        {
            // MySqlConnector's public ClearPool does not find the pool of a data source.
            clearAsync.Invoke(pool, [asynchronous, CancellationToken.None]);
        }
    }

    /// <summary>True for an Npgsql data source, or its builder, with UsePhysicalConnectionInitializer.</summary>
    public static bool HasInitializer(object source) =>
        Initializers.GetOrAdd(source.GetType(), FindInitializer)?.GetValue(source) is { } value
        && (value is Delegate || HasInitializer(value));

    private static FieldInfo? FindInitializer(Type type) =>
        Array.Find(
            type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic),
            static field => field.Name == "_internalBuilder"
                || field.Name.Contains("ConnectionInitializer", StringComparison.OrdinalIgnoreCase))
        ?? (type.BaseType is { } parent ? FindInitializer(parent) : null);
}
