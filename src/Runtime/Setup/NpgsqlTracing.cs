using Npgsql;

namespace Ccr;

/// <summary>Calls ConfigureTracing by reflection, because Npgsql 8 does not have it.</summary>
internal static class NpgsqlTracing
{
    /// <summary>Keeps this data source out of traces, whatever the sampler. Does nothing with Npgsql 8.</summary>
    public static NpgsqlDataSourceBuilder WithoutTracing(this NpgsqlDataSourceBuilder source)
    {
        Func<object, bool> none = static _ => false;
        Action<object> filter = tracing =>
        {
            Type? options = Type.GetType("Npgsql.NpgsqlTracingOptionsBuilder, Npgsql");
            options?.GetMethod("ConfigureCommandFilter")?.Invoke(tracing, [none]);
            options?.GetMethod("ConfigureBatchFilter")?.Invoke(tracing, [none]);
            options?.GetMethod("EnablePhysicalOpenTracing")?.Invoke(tracing, [false]);
        };
        typeof(NpgsqlDataSourceBuilder).GetMethod("ConfigureTracing")?.Invoke(source, [filter]);
        return source;
    }
}
