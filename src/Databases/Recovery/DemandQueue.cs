using System.Collections.Concurrent;

namespace Ccr.Resources.Databases;

/// <summary>The callers that wait for a scan which begins after their <see cref="OrderTable.NextNumber"/>.</summary>
internal sealed class DemandQueue
{
    private readonly ConcurrentDictionary<long, TaskCompletionSource<string?>> _all = [];

    public bool Any => !_all.IsEmpty;

    public Task<string?> Add(long number) =>
        (_all[number] = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    /// <summary>The scan with this number was reported to the manager, or has failed for this reason.</summary>
    public void Complete(long number, string? why)
    {
        foreach (long asked in _all.Keys.Where(asked => asked < number))
        {
            _ = _all.TryRemove(asked, out TaskCompletionSource<string?>? waits) && waits.TrySetResult(why);
        }
    }
}
