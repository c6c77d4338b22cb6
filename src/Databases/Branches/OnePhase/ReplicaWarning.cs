using System.Data;
using System.Data.Common;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Xa;

/// <summary>Warns once if a failover could lose the commits of a one-phase database.</summary>
internal sealed partial class ReplicaWarning(DecisionDialect dialect, string name, ILogger logger)
{
    private bool _isChecked;

    public async Task CheckAsync(DbConnection connection, CancellationToken cancel)
    {
        if (Volatile.Read(ref _isChecked))
        {
            return;
        }

        string? finding;
        try
        {
            finding = await dialect.HasReplicaAsync(connection, cancel).ConfigureAwait(false) ? "has a replica" : null;
        }
        catch (DbException e) when (connection.State == ConnectionState.Open && !cancel.IsCancellationRequested)
        {
            finding = $"may have a replica, for which Ccr could not check ({e.Message})";
        }

        if (!Interlocked.Exchange(ref _isChecked, true) && finding is not null)
        {
            OnePhaseReplicated(logger, name, finding);
        }
    }

    /// <summary>A SQL Server database has a replica, or the login may not check for one.</summary>
    /// <remarks>
    /// Make sure that only synchronous replicas take over. Do not force a failover without comparing the databases
    /// afterwards.
    /// </remarks>
    [LoggerMessage(1750, LogLevel.Warning,
        "The database {Name} {Finding}. A failover to an asynchronous replica can lose a commit that other databases "
        + "have kept.")]
    private static partial void OnePhaseReplicated(ILogger logger, string name, string finding);
}
