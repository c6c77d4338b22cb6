namespace Ccr.Resources.Databases;

/// <summary>
/// One attempt of a <see cref="SnapshotReader"/>. The reader runs each step when the barrier requests it.
/// </summary>
internal sealed class QueuedReader
{
    private readonly Step _opening = new(), _taking = new();
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string?[] _exported = [];
    private volatile bool _hasExpired;

    public QueuedReader(SnapshotReader reader) => (Reader, Request) = (reader, new(reader.Databases, TakeAsync)
    {
        NeedsQuiet = reader.NeedsQuiet,
        Open = reader.Open is null ? null : _opening.RequestAsync,
    });

    public SnapshotReader Reader { get; }

    public SnapshotRequest Request { get; }

    /// <summary>Completes when the reader needs the exported snapshots no more.</summary>
    public Task Done => _done.Task;

    /// <summary>Records that the exported snapshots are about to end.</summary>
    public void Expire() => _hasExpired = true;

    /// <summary>
    /// Runs the attempt. Returns false if the reader got its connections too late. The reader then keeps them for its
    /// next attempt.
    /// </summary>
    public async Task<bool> RunAsync(CancellationToken cancel)
    {
        try
        {
            await _opening.RunAsync(Reader.Open, Request.Outcome, cancel).ConfigureAwait(false);
            await _taking.RunAsync(Reader.Take, Request.Outcome, cancel).ConfigureAwait(false);
            if (!await Request.Outcome.WaitAsync(cancel).ConfigureAwait(false))
            {
                return false;
            }

            await (Reader.OpenOthers?.Invoke() ?? Task.CompletedTask).ConfigureAwait(false);
            if (_hasExpired)
            {
                return false;
            }

            await (Reader.Import?.Invoke(_exported) ?? Task.CompletedTask).ConfigureAwait(false);
            return true;
        }
        finally
        {
            Request.Cancel();
            _opening.Cancel();
            _taking.Cancel();
            _done.SetResult();
        }
    }

    private async Task TakeAsync(PausedDatabase[] paused, CancellationToken cancel)
    {
        Task<string?[]> exporting = Task.WhenAll(paused.Select(one => one.ExportAsync(cancel)));
        await Task.WhenAll(exporting, Reader.Take is null ? Task.CompletedTask : _taking.RequestAsync())
            .ConfigureAwait(false);
        _exported = await exporting.ConfigureAwait(false);
    }

    private sealed class Step
    {
        private readonly TaskCompletionSource _requested = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _finished = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task RequestAsync()
        {
            _requested.SetResult();
            return _finished.Task;
        }

        /// <summary>Runs the work when the barrier asks for it, unless the request has its outcome first.</summary>
        public async Task RunAsync(Func<Task>? work, Task outcome, CancellationToken cancel)
        {
            if (work is not null
                && await Task.WhenAny(outcome, _requested.Task).WaitAsync(cancel).ConfigureAwait(false) != outcome)
            {
                await work().ConfigureAwait(false);
                _finished.SetResult();
            }
        }

        public void Cancel() => _finished.TrySetCanceled(CancellationToken.None);
    }
}
