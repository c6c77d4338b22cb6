using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Proofs;

/// <summary>Runs a job once at a time. All callers that arrive during one run share the next one.</summary>
/// <param name="job">It must not throw.</param>
internal sealed class SharedRun<T>(Func<Task<T>> job)
{
    private readonly Lock _lock = new();
    private Task<T>? _next;
    private Task _last = Task.CompletedTask;

    /// <summary>Completes when the runs that were requested so far have ended.</summary>
    public Task Last => Volatile.Read(ref _last);

    /// <summary>Returns the result of a run that begins after this call.</summary>
    public Task<T> NextAsync()
    {
        lock (_lock)
        {
            if (_next is null)
            {
                Task before = _last;
                _last = _next = DetachedTask.Run(() => RunAfterAsync(before));
            }

            return _next;
        }
    }

    private async Task<T> RunAfterAsync(Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            _next = null;
        }

        return await job().ConfigureAwait(false);
    }
}
