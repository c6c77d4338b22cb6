using System.Collections.Concurrent;

namespace Ccr.Resources.Files.Store;

/// <summary>
/// Threads that wait for the disk, so that the thread pool does not. Work that awaits something, such as the journal's
/// flush, holds no thread meanwhile. It returns to these threads with <c>ConfigureAwait(true)</c>.
/// </summary>
internal sealed class DiskThreads : TaskScheduler, IDisposable
{
    private readonly BlockingCollection<Task> _work = [];
    private readonly CountdownEvent _running = new(1);
    private readonly Thread[] _threads;

    internal DiskThreads(int count)
    {
        _threads = [.. Enumerable.Range(1, count).Select(i => new Thread(Run)
        {
            IsBackground = true,
            Name = $"files disk {i}",
        })];
        Array.ForEach(_threads, thread => thread.Start());
    }

    /// <inheritdoc/>
    public override int MaximumConcurrencyLevel => _threads.Length;

    /// <summary>Does work on these threads; its exception goes to the caller.</summary>
    internal Task<T> RunAsync<T>(Func<Task<T>> work)
    {
        ObjectDisposedException.ThrowIf(!_running.TryAddCount(), this);
        return Task.Factory.StartNew(() => DoAsync(work), CancellationToken.None, TaskCreationOptions.None, this)
            .Unwrap();
    }

    /// <summary>Does work for several items at once. Also a failure waits for those that have begun.</summary>
    internal Task ForEachAsync<T>(List<T> items, Action<T> work)
    {
        if (items.Count <= 1)
        {
            items.ForEach(work);
            return Task.CompletedTask;
        }

        return Parallel.ForEachAsync(
            items,
            new ParallelOptions { TaskScheduler = this, MaxDegreeOfParallelism = _threads.Length },
            (item, _) =>
            {
                work(item);
                return ValueTask.CompletedTask;
            });
    }

    /// <summary>Ends the threads, once they have finished the work that has begun.</summary>
    public void Dispose()
    {
        Leave();
        Array.ForEach(_threads, thread => thread.Join());
        _work.Dispose();
        _running.Dispose();
    }

    /// <inheritdoc/>
    protected override void QueueTask(Task task) => _work.Add(task);

    /// <inheritdoc/>
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) =>
        Current == this && TryExecuteTask(task);

    /// <inheritdoc/>
    protected override IEnumerable<Task> GetScheduledTasks() => _work;

    private async Task<T> DoAsync<T>(Func<Task<T>> work)
    {
        try
        {
            return await work().ConfigureAwait(true);
        }
        catch (OutOfMemoryException full)
        {
            // To whoever waits it is a failure like others, which is answered.
            throw new IOException("The file Server is out of memory.", full);
        }
        finally
        {
            Leave();
        }
    }

    private void Leave()
    {
        if (_running.Signal())
        {
            _work.CompleteAdding();
        }
    }

    private void Run()
    {
        foreach (Task task in _work.GetConsumingEnumerable())
        {
            TryExecuteTask(task);
        }
    }
}
