using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>Reduces a Server's locks to the answer to <see cref="AskOpen"/>, which must fit into one frame.</summary>
internal sealed class LockSummary
{
    private const int LocksMax = 1_000, WaitersMax = 10, BytesMax = 250_000;

    private readonly BerWriter _measure = new();
    private readonly int _locksEach;
    private int _bytes;

    private LockSummary(int transactions) => _locksEach = LocksMax / Math.Max(1, transactions);

    /// <param name="server">The Server's name.</param>
    /// <param name="locks">All its locks.</param>
    /// <param name="asked">The transactions of interest. None stands for those that others have failed on.</param>
    public static OpenView Of(string server, IReadOnlyList<HeldLock> locks, IReadOnlyList<AtomicActionId> asked)
    {
        IEnumerable<AtomicActionId> chosen = asked.Count > 0 ? asked
            : locks.Where(one => one.Failed > 0).OrderByDescending(one => one.FailedForMs).Select(one => one.Holder);
        AtomicActionId[] actions = [.. chosen.Distinct().Take(OpenView.ActionsMax)];
        HashSet<AtomicActionId> wanted = [.. actions];
        ILookup<AtomicActionId, HeldLock> held =
            locks.Where(one => wanted.Contains(one.Holder)).ToLookup(one => one.Holder);
        ILookup<AtomicActionId, HeldLock> awaited = locks.Where(one => one.Waiters.Count > 0)
            .SelectMany(one => one.Waiters.Where(wanted.Contains), (one, waiter) => (Lock: one, Waiter: waiter))
            .ToLookup(pair => pair.Waiter, pair => pair.Lock);

        // The transactions that block others come first, so that a full answer leaves out the locks of harmless ones.
        LockSummary summary = new(actions.Length);
        LockUse[] uses =
        [
            .. actions.Where(action => held.Contains(action) || awaited.Contains(action))
                .OrderByDescending(action => held[action].Any(one => one.Failed > 0 || one.Waiters.Count > 0))
                .Select(action => new LockUse(
                    action, server, held[action].Count(), summary.First(held[action]), summary.First(awaited[action]))),
        ];
        return new OpenView([], uses, []);
    }

    private HeldLock[] First(IEnumerable<HeldLock> locks) =>
    [
        .. locks.OrderByDescending(one => one.Failed).ThenByDescending(one => one.Waiters.Count)
            .ThenBy(one => one.Name, StringComparer.Ordinal).Take(_locksEach)
            .Select(one => one with
            {
                Waiters = [.. one.Waiters.Take(WaitersMax)],
                MoreWaiters = Math.Max(0, one.Waiters.Count - WaitersMax),
            })
            .TakeWhile(Fits),
    ];

    private bool Fits(HeldLock one)
    {
        _measure.Reset();
        one.Write(_measure, BerTag.Sequence);
        _bytes += _measure.Length;
        return _bytes <= BytesMax;
    }
}
