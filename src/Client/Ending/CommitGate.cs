namespace Ccr.Client;

/// <summary>Counts the commits in progress, and blocks new commits while the process is about to exit.</summary>
internal sealed class CommitGate
{
    private readonly Lock _lock = new();
    private readonly PendingEnds _inProgress = new();
    private Task _opened = Task.CompletedTask;

    public bool IsAnyUnderWay => !_inProgress.NoneAsync().IsCompleted;

    /// <summary>
    /// Waits until the gate is open. Call it before the first branch is prepared, and call <see cref="Leave"/>
    /// afterwards.
    /// </summary>
    public async ValueTask<bool> EnterAsync()
    {
        while (true)
        {
            Task opened;
            lock (_lock)
            {
                if ((opened = _opened).IsCompleted)
                {
                    _inProgress.Begin();
                    return true;
                }
            }

            await opened.ConfigureAwait(false);
        }
    }

    public void Leave() => _inProgress.End();

    /// <summary>
    /// Blocks new commits until the given task completes. The returned task completes when no commit is in progress.
    /// </summary>
    public Task CloseUntil(Task opened)
    {
        lock (_lock)
        {
            _opened = Task.WhenAll(_opened, opened);
            return _inProgress.NoneAsync();
        }
    }
}
