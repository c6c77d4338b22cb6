using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>
/// The latest commit decisions of one start of a log. A process that was fenced cannot query the slot's new owner, so
/// its callers get their outcomes from here. The log also writes commits of earlier starts and of other nodes, whose
/// counters repeat.
/// </summary>
internal sealed class LastCommits
{
    private const int KeptMax = 16_384;

    private readonly Lock _lock = new();
    private readonly Queue<AtomicActionId> _written = new();
    private readonly HashSet<AtomicActionId> _unknown = [];
    private ulong? _highestDropped;
    private bool _isClosed;

    /// <summary>Records what became of the batch that held these decisions.</summary>
    public void Add(List<AtomicActionId> commits, BatchFate outcome)
    {
        lock (_lock)
        {
            foreach (AtomicActionId action in commits)
            {
                if (outcome == BatchFate.Written)
                {
                    _written.Enqueue(action);
                }
                else if (outcome == BatchFate.Unknown)
                {
                    _unknown.Add(action);
                }
            }

            while (_written.Count > KeptMax)
            {
                _highestDropped = Math.Max(_highestDropped ?? 0, CounterOf(_written.Dequeue()));
            }
        }
    }

    /// <summary>Records that the log writes nothing more.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
        }
    }

    /// <summary>
    /// The outcome of a transaction of this start that the log had to decide. Null while the log is open.
    /// <see cref="Outcome.InDoubt"/> means that only the slot's next owner can know.
    /// </summary>
    public Outcome? Of(AtomicActionId action)
    {
        lock (_lock)
        {
            return !_isClosed ? null
                : _written.Contains(action) ? Outcome.Committed
                : _unknown.Contains(action) || CounterOf(action) <= _highestDropped ? Outcome.InDoubt
                : Outcome.RolledBack;
        }
    }

    private static ulong CounterOf(AtomicActionId action) =>
        action.Suffix.TryGetCounter(out _, out ulong counter) ? counter : 0;
}
