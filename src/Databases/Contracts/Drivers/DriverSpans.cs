using System.Diagnostics;

namespace Ccr.Resources.Xa;

/// <summary>
/// Keeps Ccr's background statements from becoming traces of their own. They get a parent that is not sampled, which
/// OpenTelemetry's default sampler follows with every driver. A statement inside a trace stays in it.
/// </summary>
internal static class DriverSpans
{
    // Listeners subscribe by name, so these sources have the same listeners as the drivers' own.
    private static readonly ActivitySource Npgsql = new("Npgsql"), MySqlConnector = new("MySqlConnector");

    private static Activity? s_unsampled;

    /// <summary>True if a command of Npgsql would now become a span of the application's trace.</summary>
    public static bool IsNpgsqlTraced => Npgsql.HasListeners() && Activity.Current is not null;

    public static Scope BeginNoTrace()
    {
        if (!(Npgsql.HasListeners() || MySqlConnector.HasListeners()) || Activity.Current is not null)
        {
            return default;
        }

        // The activity is never stopped, so nobody exports it.
        Activity.Current = s_unsampled ??= new Activity("ccr.background").Start();
        return new Scope(IsSet: true);
    }

    internal readonly record struct Scope(bool IsSet) : IDisposable
    {
        public void Dispose()
        {
            if (IsSet)
            {
                Activity.Current = null;
            }
        }
    }
}
