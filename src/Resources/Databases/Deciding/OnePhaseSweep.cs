using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// One deletion of a log's decisions from one-phase databases. The keys are read before the other databases are
/// scanned. Their branches were prepared before that, so its safety depends on no clock.
/// </summary>
internal sealed class OnePhaseSweep(IReadOnlyList<OutcomeTable> tables, LogIdentity log)
{
    private readonly List<(OutcomeTable Table, Guid[] Keys)> _old = [];
    private IOException? _failure;

    /// <summary>False if <see cref="DeleteAsync"/> has nothing to delete or to report.</summary>
    public async Task<bool> ReadAsync(CancellationToken stop)
    {
        foreach (OutcomeTable table in tables)
        {
            try
            {
                _old.Add((table, await table.ReadOldAsync(AssistedName.HashOf(log), stop).ConfigureAwait(false)));
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                _failure = new IOException(DatabaseHealth.NoAnswer(table.Name, e.Message), e);
            }
        }

        return _failure is not null || _old.Exists(one => one.Keys.Length > 0);
    }

    /// <exception cref="IOException">A database could not be read. The others are done.</exception>
    public async Task<int> DeleteAsync(IReadOnlySet<Guid> prepared, CancellationToken stop)
    {
        int deleted = 0;
        foreach ((OutcomeTable table, Guid[] keys) in _old)
        {
            deleted += await table.DeleteAsync(keys.Where(key => !prepared.Contains(key)), stop).ConfigureAwait(false);
        }

        return _failure is null ? deleted : throw _failure;
    }
}
