using System.Diagnostics;

namespace Ccr.Resources.Xa;

/// <summary>
/// Keeps Ccr's background statements from becoming traces of their own. They get a parent that is not sampled, which
/// OpenTelemetry's default sampler follows with every driver. A statement inside a trace stays in it.
/// </summary>
internal static class DriverSpans
{
    // Listeners subscribe by name, so these sources have the same listeners as the drivers' own. They have no version,
    // by which Ccr's own listener leaves them out.
    private static readonly ActivitySource Npgsql = new("Npgsql"), MySqlConnector = new("MySqlConnector");

    private static Activity? s_unsampled;

    /// <summary>True while this thread starts a command on a connection of Ccr.</summary>
    [field: ThreadStatic]
    public static bool IsOwnCommand { get; private set; }

    /// <summary>True if a command of Npgsql would now become a span of the application's trace.</summary>
    public static bool IsNpgsqlTraced => Npgsql.HasListeners() && Activity.Current is not null;

    /// <summary>Starts a command on a connection of Ccr. A driver begins its span before its first wait.</summary>
    public static T StartOwn<TCommand, TState, T>(TCommand command, TState state, Func<TCommand, TState, T> start)
    {
        bool before = IsOwnCommand;
        IsOwnCommand = true;
        try
        {
            return start(command, state);
        }
        finally
        {
            IsOwnCommand = before;
        }
    }

    /// <param name="always">False if only the drivers' spans have to be left out.</param>
    public static Scope BeginNoTrace(bool always = false)
    {
        if (!(always || Npgsql.HasListeners() || MySqlConnector.HasListeners()) || Activity.Current is not null)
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
