using System.Data.Common;
using System.Reflection;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>Private members of the drivers' data sources and transactions.</summary>
internal static class DriverInternals
{
    /// <summary>MySqlConnector's code for a full pool.</summary>
    private const int UnableToConnect = 1042;

    /// <summary>The exception that the driver throws when its pool is full, or null.</summary>
    public static Exception? PoolErrorOf(DbDataSource source, Exception cause)
    {
        Assembly driver = source.GetType().Assembly;
        return (MySqlNames.NewError.In(driver) is ConstructorInfo create
            ? create.Invoke(
                [Enum.ToObject(create.GetParameters()[0].ParameterType, UnableToConnect), cause.Message, cause])
            : (NpgsqlNames.NewError.In(driver) as ConstructorInfo)?.Invoke([cause.Message, cause])) as Exception;
    }

    /// <summary>Closes the idle connections of a data source.</summary>
    public static void Clear(DbDataSource source)
    {
        if (NpgsqlNames.Clear.InvokerFor(source) is { } clear)
        {
            clear.Invoke(source);
        }
        else if (MySqlNames.Pool.ValueOf(source) is { } pool
            && MySqlNames.Clear.MethodIn(pool.GetType()) is { } clearAsync
            && MySqlNames.Asynchronous.StaticValueIn(clearAsync.GetParameters()[0].ParameterType) is { } asynchronous)
        {
            // MySqlConnector's public ClearPool does not find the pool of a data source.
            clearAsync.Invoke(pool, [asynchronous, CancellationToken.None]);
        }
    }

    /// <summary>True for an Npgsql data source that has, or may have, UsePhysicalConnectionInitializer.</summary>
    public static bool HasInitializer(DbDataSource source) =>
        NpgsqlNames.Initializer.ValueOf(source) is not null || NpgsqlNames.Initializers.ProblemOf(source) is not null;
}
