using Ccr.Client;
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
            NpgsqlNames.CommandFilter.InvokerFor(tracing)?.Invoke(tracing, none);
            NpgsqlNames.BatchFilter.InvokerFor(tracing)?.Invoke(tracing, none);
            NpgsqlNames.TraceOpening.InvokerFor(tracing)?.Invoke(tracing, false);
        };
        NpgsqlNames.ConfigureTracing.InvokerFor(source)?.Invoke(source, filter);
        return source;
    }
}
