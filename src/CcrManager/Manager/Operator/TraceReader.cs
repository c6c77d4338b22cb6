using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager.Operator;

/// <summary>
/// Reads what this node recorded, outside the lock that the lanes write under, and once for all who ask meanwhile: a
/// hundred questions take one thread of the pool, not a hundred.
/// </summary>
internal sealed class TraceReader(TraceStore store, TimeProvider time)
{
    private const int AskedMax = 1_024;

    private readonly RareWords _failures = new(line => NoticeLog.TraceNotRead(store.Logger, line), time);
    private readonly Lock _lock = new();
    private List<(TraceSearch Search, Action<IReadOnlyList<TraceEvent>?> Found)> _asked = [];
    private bool _isReading;

    /// <summary>Looks for an action; false when too many wait for that.</summary>
    /// <param name="action">The action.</param>
    /// <param name="found">Gets its events, later, on another thread; null when they cannot be read.</param>
    public bool TryAsk(AtomicActionId action, Action<IReadOnlyList<TraceEvent>?> found)
    {
        lock (_lock)
        {
            if (_asked.Count >= AskedMax)
            {
                return false;
            }

            _asked.Add((new TraceSearch(action), found));
            if (_isReading)
            {
                return true;
            }

            _isReading = true;
        }

        ThreadPool.UnsafeQueueUserWorkItem(static reader => reader.Work(), this, preferLocal: false);
        return true;
    }

    private void Work()
    {
        while (true)
        {
            List<(TraceSearch Search, Action<IReadOnlyList<TraceEvent>?> Found)> asked;
            lock (_lock)
            {
                if (_asked.Count == 0)
                {
                    _isReading = false;
                    return;
                }

                (asked, _asked) = (_asked, []);
            }

            bool isRead = TryRead([.. asked.Select(one => one.Search)]);
            foreach ((TraceSearch search, Action<IReadOnlyList<TraceEvent>?> found) in asked)
            {
                found(isRead ? search.Found : null);
            }
        }
    }

    private bool TryRead(IReadOnlyList<TraceSearch> searches)
    {
        try
        {
            TraceSearch.Run(store.Open(), searches);
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _failures.Say(failure.Message);
            return false;
        }
    }
}
