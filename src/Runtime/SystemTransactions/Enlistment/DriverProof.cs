using System.Collections.Concurrent;
using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;

namespace Ccr.Runtime.SystemTransactions.Enlistment;

/// <summary>
/// Proves that <see cref="DriverWrites"/> sees the commands of a driver. The names of its spans and tags can change
/// with any version. Each driver gets one query in a process.
/// </summary>
internal static class DriverProof
{
    private const string Query = "SELECT 'ccr-probe'";

    private static readonly AsyncLocal<Probe?> Current = new();
    private static readonly ConcurrentDictionary<string, bool> Tried = [];

    /// <summary>The probe that the running code sends.</summary>
    public static Probe? Running => Current.Value;

    /// <summary>The error for a driver that the listener does not see, or null.</summary>
    public static string? Problem { get; private set; }

    public static bool IsNeededFor(XaDatabase database) =>
        DriverOf(database.Source) is DriverCommand.Npgsql or DriverCommand.MySqlConnector
        && !Tried.ContainsKey(DriverOf(database.Source));

    /// <param name="connection">An open connection whose data source does not filter this query out of traces.</param>
    /// <param name="cancellation">Cancels the query.</param>
    public static async Task TryAsync(DbConnection connection, CancellationToken cancellation)
    {
        DriverWrites.Watch();
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        using DbCommand command = Sql.CommandOf(connection, Query);
        Probe probe = Current.Value = new Probe();
        await command.ExecuteScalarAsync(cancellation).ConfigureAwait(false);
        string? problem = probe.Seen is { Text: Query, Problem: null }
            ? null
            : ErrorMessages.DriverUnseen($"{connection.GetType().Assembly.FullName}");
        Problem ??= problem;
        Tried[DriverOf(connection)] = true;
    }

    private static string DriverOf(object instance) => $"{instance.GetType().Assembly.GetName().Name}";

    internal sealed class Probe
    {
        public DriverCommand? Seen { get; set; }
    }
}
