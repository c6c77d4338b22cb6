using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Keeps assisted scopes from deadlocking the application's own connection pools, which Ccr cannot see (ADR 0029). A
/// deadlock needs every connection of two pools, each held by a different scope. So while two pools can be full, fewer
/// scopes run at once than those pools have connections. Each pool is assumed to be as large as Ccr's pool for that
/// database, until the connection of a running scope shows a larger size.
/// </summary>
internal sealed class AssistedQueue
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly Dictionary<ScopeAction, HashSet<DriverPool>> _running = [];
    private readonly Dictionary<DriverPool, int> _demand = [];
    private readonly LinkedList<Waiter> _waiting = [];

    /// <summary>
    /// For each of Ccr's pools, the smallest size that was seen of the application's corresponding pool.
    /// </summary>
    private readonly Dictionary<DriverPool, int> _seenSizes = [];
    private bool _isPolling;

    /// <summary>
    /// Completes when the scope may open its connections. The scope counts as running until it has ended.
    /// </summary>
    public async ValueTask EnterAsync(ScopeAction scope, XaDatabase[] databases, CancellationToken cancellation)
    {
        DriverPool[] pools = [.. databases.Select(database => database.Pool.Driver).Distinct()];
        LinkedListNode<Waiter> node;
        scope.IsQueued = true;
        lock (_lock)
        {
            // A scope that may hold a connection already, or whose outer scope may, would wait for itself.
            if (_running.ContainsKey(scope) || (_waiting.Count == 0 && Fits(pools)) || SuspendedScopes.Find().Any())
            {
                Admit(scope, pools);
                return;
            }

            node = _waiting.AddLast(new Waiter(scope, pools));
            _ = _isPolling ? Task.CompletedTask : PollWhileWaitingAsync();
        }

        DriverPool smallest = pools.MinBy(pool => pool.Size)!;
        TimeSpan timeout = smallest.TimeoutSeconds == 0 ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(
            Math.Min(smallest.TimeoutSeconds * 1_000L, int.MaxValue));
        Task admitted = node.Value.Admitted.Task;
        Task admittedOrEnded = Task.WhenAny(admitted, scope.Ended);
        await admittedOrEnded.WaitAsync(timeout, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            if (admitted.IsCompleted)
            {
                return;
            }

            _waiting.Remove(node);
            AdmitWaiting();
        }

        cancellation.ThrowIfCancellationRequested();
        throw scope.Ended.IsCompleted ? scope.Aborted() : smallest.Exhausted(serverLimit: null);
    }

    /// <summary>Called when the scope has ended, and its connections are back in their pools.</summary>
    public void Leave(ScopeAction scope)
    {
        lock (_lock)
        {
            if (_running.Remove(scope, out HashSet<DriverPool>? pools))
            {
                foreach (DriverPool pool in pools.Where(pool => --_demand[pool] == 0))
                {
                    _demand.Remove(pool);
                }

                AdmitWaiting();
            }
        }
    }

    /// <summary>
    /// Polls the pool sizes while scopes wait, because the running scopes may not have opened a connection yet. Started
    /// under the lock.
    /// </summary>
    private async Task PollWhileWaitingAsync()
    {
        for (_isPolling = true; ;)
        {
            await Task.Delay(PollInterval).ConfigureAwait(false);
            lock (_lock)
            {
                foreach ((ScopeAction scope, HashSet<DriverPool> pools) in _running)
                {
                    RecordPoolSizes(scope, pools);
                }

                AdmitWaiting();
                if (!(_isPolling = _waiting.Count > 0))
                {
                    return;
                }
            }
        }
    }

    private void RecordPoolSizes(ScopeAction scope, HashSet<DriverPool> pools)
    {
        foreach ((string database, int size) in EnlistedDrivers.PoolSizes(scope.Transaction))
        {
            // The application may spell the host in another way, so only the database's name is compared.
            foreach (DriverPool pool in pools.Where(one => one.Catalog == database))
            {
                _seenSizes[pool] = Math.Min(size, _seenSizes.GetValueOrDefault(pool, size));
            }
        }
    }

    private int SizeOf(DriverPool pool) => Math.Max(pool.Size, _seenSizes.GetValueOrDefault(pool));

    private bool Fits(DriverPool[] pools)
    {
        if (!pools.Any(IsScarce))
        {
            return true;
        }

        long[] sizes =
            [.. _demand.Keys.Union(pools).Where(IsScarce).Select(pool => (long)SizeOf(pool)).Order().Take(2)];
        return sizes.Length < 2 || _running.Count + 1 < sizes.Sum();

        // A pool counts once it can be full, because its holders may name another database later.
        bool IsScarce(DriverPool pool) =>
            _demand.GetValueOrDefault(pool) + (pools.Contains(pool) ? 1 : 0) >= SizeOf(pool);
    }

    private void AdmitWaiting()
    {
        while (_waiting.First?.Value is { } next && Fits(next.Pools))
        {
            _waiting.RemoveFirst();
            Admit(next.Scope, next.Pools);
            next.Admitted.SetResult();
        }
    }

    private void Admit(ScopeAction scope, DriverPool[] pools)
    {
        if (scope.Ended.IsCompleted)
        {
            return; // the scope has already left the queue
        }

        _running.TryAdd(scope, []);
        foreach (DriverPool pool in pools.Where(_running[scope].Add))
        {
            _demand[pool] = _demand.GetValueOrDefault(pool) + 1;
        }
    }

    private sealed record Waiter(ScopeAction Scope, DriverPool[] Pools)
    {
        public TaskCompletionSource Admitted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
