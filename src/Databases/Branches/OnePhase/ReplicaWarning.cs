using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>Warns once if a failover could lose the commits of a one-phase database.</summary>
internal sealed class ReplicaWarning(DecisionDialect dialect, Action<string> warn)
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
            warn(finding);
        }
    }
}
