using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Replicas;

/// <summary>
/// The replicas of one service that its load balancer routes to, as a caller knows them (ADR 0022). Each replica
/// announces a lease when a request reaches it. When all leases have expired, discovery requests renew them.
/// </summary>
/// <param name="discovery">Null if the program does not know the service's address.</param>
/// <param name="time">The clock.</param>
/// <param name="changed">Is called, without a lock, when <see cref="Select"/> may have another result.</param>
internal sealed class RoutedReplicas(ServiceDiscovery? discovery, TimeProvider time, Action changed)
{
    public const int LeaseMs = 3_000;

    /// <summary>The lease of a replica that needs none.</summary>
    public const long Forever = long.MaxValue;

    private const int ProbesMax = 8;

    /// <summary>The wait for the first response, then for the other responses, and then for a roster.</summary>
    private const int FirstMs = 2_000, OthersMs = 50, RosterMs = 1_000;

    private readonly Lock _lock = new();
    private int _replicas;
    private bool _isProbing;
    private long _guessFromMs = long.MinValue, _guessUntilMs = long.MinValue, _changesAtMs = Forever;

    /// <summary>True if the result of <see cref="Select"/> has changed because time has passed.</summary>
    public bool IsOutdated => time.NowMs() >= Volatile.Read(ref _changesAtMs);

    /// <summary>Returns the replicas that get new transactions. With none, a transaction has to wait.</summary>
    /// <param name="offers">The replicas that offer the service, and when their leases end.</param>
    public NodeName[] Select((NodeName Node, long UntilMs)[] offers)
    {
        lock (_lock)
        {
            long now = time.NowMs();
            _replicas = offers.Length;
            Volatile.Write(ref _changesAtMs, offers.Select(one => one.UntilMs).Concat([_guessFromMs, _guessUntilMs])
                .Where(ms => ms > now).DefaultIfEmpty(Forever).Min());
            if (_isProbing || offers.Length == 0)
            {
                return [];
            }

            // If no discovery request succeeds, the replicas that had the last leases are the best guess.
            long last = offers.Max(one => one.UntilMs);
            if (last > now)
            {
                _guessFromMs = _guessUntilMs = long.MinValue;
            }

            bool guesses = last <= now && (discovery is null || (now >= _guessFromMs && now < _guessUntilMs));
            return [.. offers.Where(one => one.UntilMs > (guesses ? last - LeaseMs : now)).Select(one => one.Node)];
        }
    }

    /// <summary>Sends discovery requests, because a transaction waits and no replica has a lease.</summary>
    public void Probe()
    {
        lock (_lock)
        {
            if (discovery is not null && !_isProbing && time.NowMs() >= _guessUntilMs)
            {
                _isProbing = true;
                int count = Math.Clamp(_replicas, 1, ProbesMax);
                ThreadPool.UnsafeQueueUserWorkItem(state => _ = ProbeAsync(count), null);
            }
        }
    }

    /// <summary>Several requests reach several replicas, so that a burst does not go to only one.</summary>
    private async Task ProbeAsync(int count)
    {
        Task<bool>[] probes = [.. Enumerable.Range(0, count).Select(_ => discovery!.ProbeAsync())];
        Task<bool> any = AnySucceedsAsync(probes);
        await WaitAsync(any, FirstMs).ConfigureAwait(false);
        bool hasResponded = any.IsCompleted && await any.ConfigureAwait(false);
        await WaitAsync(Task.WhenAll(probes), hasResponded ? OthersMs : 0).ConfigureAwait(false);
        lock (_lock)
        {
            _isProbing = false;
            _guessFromMs = time.NowMs() + (hasResponded ? RosterMs : 0);
            _guessUntilMs = time.NowMs() + LeaseMs;
        }

        changed();
    }

    private static async Task<bool> AnySucceedsAsync(Task<bool>[] probes)
    {
        for (List<Task<bool>> left = [.. probes]; left.Count > 0;)
        {
            Task<bool> ended = await Task.WhenAny(left).ConfigureAwait(false);
            if (await ended.ConfigureAwait(false))
            {
                return true;
            }

            left.Remove(ended);
        }

        return false;
    }

    private async Task WaitAsync(Task task, int ms) => await task.WaitAsync(TimeSpan.FromMilliseconds(ms), time)
        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
