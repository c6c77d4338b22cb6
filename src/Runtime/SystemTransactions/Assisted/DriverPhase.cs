using System.Transactions;

namespace Ccr.SystemTransactions;

/// <summary>
/// One phase of a scope's drivers, side by side (ADR 0015). The runtime calls them one after the other, and each blocks
/// until its database has flushed. So for one call a stand-in takes each driver's place: all but the last only note the
/// call, and the last makes them all, and returns when they are over.
/// </summary>
internal sealed class DriverPhase
{
    private readonly Lock _lock = new();
    private readonly List<Action> _noted = [];
    private readonly Action? _then;
    private int _awaited;
    private volatile bool _isRolledBack;

    private DriverPhase(int drivers, Action? then) => (_awaited, _then) = (drivers, then);

    /// <summary>Takes the next call of each driver.</summary>
    /// <param name="seats">Those of the drivers. The runtime calls nobody else between them.</param>
    /// <param name="then">Runs when the calls are over, also where one has thrown.</param>
    public static void Take(IReadOnlyList<DriverEntry> seats, Action? then = null)
    {
        DriverPhase phase = new(seats.Count, then);
        foreach (DriverEntry seat in seats)
        {
            seat.Give(new StandIn(phase, seat));
        }
    }

    private void Note(Action call)
    {
        lock (_lock)
        {
            _noted.Add(call);
            if (--_awaited > 0)
            {
                return;
            }
        }

        try
        {
            BlockingCalls.Run(_noted);
        }
        finally
        {
            _then?.Invoke();
        }
    }

    /// <summary>
    /// The runtime calls each enlistment once before it waits for any: in a transaction that is rolled back meanwhile,
    /// some with Prepare and the others with Rollback. A second call follows from the first, and goes straight on.
    /// </summary>
    private sealed class StandIn(DriverPhase phase, DriverEntry seat) : IEnlistmentNotification
    {
        private int _calls;

        public void Prepare(PreparingEnlistment preparingEnlistment) => Call(() =>
        {
            if (phase._isRolledBack)
            {
                preparingEnlistment.Prepared(); // only who has voted is told to roll back
            }
            else
            {
                seat.Driver.Prepare(preparingEnlistment);
            }
        });

        public void Commit(Enlistment enlistment) => Call(() => seat.Driver.Commit(enlistment));

        public void Rollback(Enlistment enlistment)
        {
            phase._isRolledBack = true;
            Call(() => seat.Driver.Rollback(enlistment));
        }

        public void InDoubt(Enlistment enlistment) => Call(() => seat.Driver.InDoubt(enlistment));

        private void Call(Action call)
        {
            if (Interlocked.Increment(ref _calls) > 1)
            {
                call();
                return;
            }

            phase.Note(() =>
            {
                try
                {
                    call();
                }
                finally
                {
                    seat.Give(seat.Driver);
                }
            });
        }
    }
}
