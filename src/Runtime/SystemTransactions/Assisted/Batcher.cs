using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Batches the concurrent requests of many threads, so that one thread, the leader, serves a whole round. A thread that
/// arrives during a round waits for the next round. One of the waiting threads leads that round, so no extra thread has
/// to be woken. If the CPUs are busy, the leader first waits briefly for more requests (<see cref="BatchPace"/>).
/// </summary>
/// <param name="serve">
/// Serves all requests of a round. It must not report their errors by throwing, because only the leader would see them.
/// </param>
/// <param name="time">The clock by which rounds are timed.</param>
internal sealed class Batcher<T>(Action<IReadOnlyList<T>> serve, TimeProvider time)
{
    private readonly object _lock = new();
    private readonly BatchPace _pace = new();
    private List<Waiter> _waiting = [];
    private bool _isRoundRunning;
    private long _lastEnded;

    /// <summary>The number of callers that the last round served or left waiting.</summary>
    public int Company => _pace.Company;

    /// <summary>The number of callers that wait for the next round.</summary>
    internal int Waiting
    {
        get
        {
            lock (_lock)
            {
                return _waiting.Count;
            }
        }
    }

    /// <summary>Adds a request, and blocks until a round has served it.</summary>
    public void Join(T request)
    {
        Waiter waiter = new(request);
        bool leads;
        lock (_lock)
        {
            _waiting.Add(waiter);
            leads = !_isRoundRunning;
            _isRoundRunning = true;
            if (!leads && _waiting.Count == _pace.Enough)
            {
                Monitor.Pulse(_lock);
            }
        }

        if (leads || waiter.WaitUntilServed() == WakeReason.Lead)
        {
            Lead(waiter);
        }
    }

    private void Lead(Waiter own)
    {
        List<Waiter> round = Gather();
        long began = time.GetTimestamp();
        try
        {
            using BlockedThreads.Region blocked = BlockedThreads.Enter(); // a socket's event may need another thread
            serve([.. round.Select(waiter => waiter.Request)]);
        }
        finally
        {
            HandOver(round.Count, began);
            foreach (Waiter waiter in round)
            {
                if (waiter != own)
                {
                    waiter.Wake(WakeReason.Served);
                }
            }
        }
    }

    private List<Waiter> Gather()
    {
        lock (_lock)
        {
            if (_waiting.Count < _pace.Enough
                && _pace.Wait - time.GetElapsedTime(_lastEnded) is { Ticks: > 0 } left)
            {
                Monitor.Wait(_lock, (int)Math.Round(left.TotalMilliseconds));
            }

            List<Waiter> round = _waiting;
            _waiting = [];
            return round;
        }
    }

    private void HandOver(int served, long began)
    {
        Waiter? next;
        lock (_lock)
        {
            _lastEnded = time.GetTimestamp();
            _pace.Took(time.GetElapsedTime(began, _lastEnded), served + _waiting.Count);
            next = _waiting.FirstOrDefault();
            _isRoundRunning = next is not null;
        }

        next?.Wake(WakeReason.Lead);
    }

    private enum WakeReason
    {
        Served,
        Lead,
    }

    private sealed class Waiter(T request)
    {
        private readonly TaskCompletionSource<WakeReason> _woken = new();

        public T Request { get; } = request;

        public void Wake(WakeReason reason) => _woken.TrySetResult(reason);

        public WakeReason WaitUntilServed() => Blocking.Run(new ValueTask<WakeReason>(_woken.Task));
    }
}
