using System.Threading.Channels;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The readers of a process. All that are waiting when an attempt begins share its pause.</summary>
internal sealed class SnapshotQueue : IAsyncDisposable
{
    /// <summary>DROP DATABASE waits longer than that for other sessions.</summary>
    private static readonly TimeSpan ConnectionsKept = TimeSpan.FromSeconds(2);

    private readonly Channel<SnapshotRequest> _waiting = Channel.CreateUnbounded<SnapshotRequest>();
    private readonly CancellationTokenSource _stopping = new();
    private readonly TimeProvider _time;
    private readonly Task _running;

    public SnapshotQueue(SnapshotSetup setup)
    {
        (_time, Barrier) = (setup.Time, new SnapshotBarrier(setup));
        _running = DetachedTask.Run(RunAsync);
    }

    public SnapshotBarrier Barrier { get; }

    /// <summary>Makes one attempt. <paramref name="take"/> runs in the caller's context.</summary>
    /// <exception cref="CcrRefusedException">The snapshot may be inconsistent, and must not be used.</exception>
    public async Task TakeAsync(DatabaseDefinition[] databases, Func<Task> take, CancellationToken cancel)
    {
        TaskCompletionSource paused = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource taken = new(TaskCreationOptions.RunContinuationsAsynchronously);
        SnapshotRequest request = new(databases, () => paused.TrySetResult() ? taken.Task : Task.CompletedTask);
        ObjectDisposedException.ThrowIf(!_waiting.Writer.TryWrite(request), this);
        try
        {
            if (await Task.WhenAny(request.Outcome, paused.Task).WaitAsync(cancel).ConfigureAwait(false) == paused.Task)
            {
                await take().ConfigureAwait(false);
                taken.SetResult();
            }

            await request.Outcome.WaitAsync(cancel).ConfigureAwait(false);
        }
        finally
        {
            request.Cancel();
            taken.TrySetCanceled(CancellationToken.None);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _waiting.Writer.TryComplete();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private async Task RunAsync()
    {
        while (await WaitForReadersAsync().ConfigureAwait(false))
        {
            List<SnapshotRequest> requests = [];
            while (_waiting.Reader.TryRead(out SnapshotRequest? request))
            {
                requests.Add(request);
            }

            await Barrier.RunAsync([.. requests], _stopping.Token).ConfigureAwait(false);
        }

        await Barrier.CloseAsync().ConfigureAwait(false);
    }

    private async Task<bool> WaitForReadersAsync()
    {
        Task<bool> next = _waiting.Reader.WaitToReadAsync(CancellationToken.None).AsTask();
        await ((Task)next).WaitAsync(ConnectionsKept, _time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!next.IsCompleted)
        {
            await Barrier.CloseAsync().ConfigureAwait(false);
        }

        return await next.ConfigureAwait(false);
    }
}
