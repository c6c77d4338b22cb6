using System.Collections.Concurrent;
using System.Data.Common;
using System.Threading.Channels;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The readers of a process. All that are waiting when an attempt begins share its pause.</summary>
internal sealed class SnapshotQueue : IAsyncDisposable
{
    /// <summary>
    /// How long idle connections stay open. DROP DATABASE waits longer than this for other sessions to end.
    /// </summary>
    private static readonly TimeSpan ConnectionsKept = TimeSpan.FromSeconds(2);

    /// <summary>How long the next pause waits for readers whose pool has no free connection yet.</summary>
    private static readonly TimeSpan ExportsKept = TimeSpan.FromSeconds(5);

    private readonly Channel<QueuedReader> _waiting = Channel.CreateUnbounded<QueuedReader>();
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<DatabaseDefinition, Lazy<Task>> _probes = [];
    private readonly SnapshotSetup _setup;
    private readonly Task _running;

    public SnapshotQueue(SnapshotSetup setup)
    {
        (_setup, Barrier) = (setup, new SnapshotBarrier(setup));
        _running = DetachedTask.Run(RunAsync);
    }

    public SnapshotBarrier Barrier { get; }

    /// <exception cref="CcrRefusedException">The snapshot may be inconsistent, and must not be used.</exception>
    public async Task TakeAsync(SnapshotReader reader, CancellationToken cancel)
    {
        foreach (DatabaseDefinition database in reader.Databases.Except(_setup.Deciders()).Where(Barrier.Lacks))
        {
            await _probes.GetOrAdd(database, one => new(() => ProbeAsync(one))).Value.WaitAsync(cancel)
                .ConfigureAwait(false);
        }

        QueuedReader queued;
        do
        {
            queued = new(reader);
            ObjectDisposedException.ThrowIf(!_waiting.Writer.TryWrite(queued), this);
        }
        while (!await queued.RunAsync(cancel).ConfigureAwait(false));
    }

    public async ValueTask DisposeAsync()
    {
        _waiting.Writer.TryComplete();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
    }

    /// <summary>
    /// Tests the connection to a tenant before the pause. A tenant that does not respond must fail only its own
    /// readers, and not a shared pause.
    /// </summary>
    private async Task ProbeAsync(DatabaseDefinition database)
    {
        try
        {
            DbConnection connection = await _setup.ConnectAsync(database, _stopping.Token).ConfigureAwait(false);
            await connection.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            _probes.TryRemove(database, out _);
        }
    }

    private async Task RunAsync()
    {
        List<QueuedReader> pending = [];
        while (pending.Count > 0 || await WaitForReadersAsync().ConfigureAwait(false))
        {
            while (_waiting.Reader.TryRead(out QueuedReader? added))
            {
                pending.Add(added);
            }

            int opening = 0;
            ILookup<bool, QueuedReader> isNext = pending.Where(one => one.Request.IsOpen)
                .ToLookup(one => one.Reader.Open is null || ++opening <= one.Reader.AtOnce);
            (QueuedReader[] next, pending) = ([.. isNext[true]], [.. isNext[false]]);
            await Barrier.RunAsync([.. next.Select(one => one.Request)], _stopping.Token).ConfigureAwait(false);
            await Task.WhenAll(next.Select(one => one.Done)).WaitAsync(ExportsKept, _setup.Time, _stopping.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Array.ForEach(next, one => one.Expire());
            await Barrier.EndSnapshotsAsync(_stopping.Token).ConfigureAwait(false);
        }

        await Barrier.CloseAsync().ConfigureAwait(false);
    }

    private async Task<bool> WaitForReadersAsync()
    {
        Task<bool> next = _waiting.Reader.WaitToReadAsync(CancellationToken.None).AsTask();
        await ((Task)next).WaitAsync(ConnectionsKept, _setup.Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!next.IsCompleted)
        {
            await Barrier.CloseAsync().ConfigureAwait(false);
        }

        return await next.ConfigureAwait(false);
    }
}
