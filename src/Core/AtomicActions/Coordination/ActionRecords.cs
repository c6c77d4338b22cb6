using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions;

/// <summary>What one coordinator writes into the log: its promise, its decision, its end, and its damage.</summary>
internal sealed class ActionRecords(Lane lane, Coordinator coordinator)
{
    private readonly List<Damage> _damages = [];
    private bool _isRecovered;

    /// <summary>A promise or a decision stands in the log: it is live until it is forgotten.</summary>
    internal bool IsLogged { get; private set; }

    /// <summary>Heuristic damage here and below, each counted once (SEM-4).</summary>
    internal IReadOnlyList<Damage> Damages => _damages;

    /// <summary>Includes damage that a report has brought outside the branches.</summary>
    internal bool HasDamage =>
        _damages.Count > 0 || lane.Damages.Find(coordinator.Action, coordinator.Up?.Id) is not null;

    /// <summary>From the log: its record is there.</summary>
    internal void Recovered() => IsLogged = _isRecovered = true;

    /// <summary>The decision is commit. Returns the position that every order of it waits for.</summary>
    internal long Commit()
    {
        IsLogged = true;
        Upward? up = coordinator.Up;
        Branches branches = coordinator.Branches;
        var record = new LogCommit(
            coordinator.Action, up?.Id, up?.Superior, branches.ReadyNodes(), branches.ReadyServers())
        {
            TimeUs = lane.DateOf(coordinator.StartedMs),
        };
        long decided = lane.Append(record, forced: true);
        Trace("log-commit", decided);
        return decided;
    }

    /// <summary>The promise to the superior. Returns the position that READY waits for.</summary>
    internal long Ready(Upward up)
    {
        IsLogged = true;
        Branches branches = coordinator.Branches;
        var promise = new LogReady(
            coordinator.Action, up.Id, up.Superior, up.Address, branches.ReadyNodes(), branches.ReadyServers())
        {
            TimeUs = lane.DateOf(coordinator.StartedMs),
        };
        long ready = lane.Append(promise, forced: true);
        Trace("log-ready", ready);
        return ready;
    }

    /// <summary>
    /// A recovered commit has ended at its root. Its Client is usually gone, so the record stays (SEM-1). With its
    /// branches in it, each later start would ask them again, even after a database was replaced or removed.
    /// </summary>
    internal void KeepOnlyOutcome()
    {
        if (_isRecovered && _damages.Count == 0
            && coordinator.Branches.Locals.Count + coordinator.Branches.Remotes.Count > 0)
        {
            lane.Append(
                new LogCommit(coordinator.Action, null, null, [], []) { TimeUs = lane.DateOf(coordinator.StartedMs) },
                forced: false);
        }
    }

    /// <summary>Everything below has ended: its record is live no longer.</summary>
    internal long Forget(Outcome outcome, bool forced) =>
        lane.Append(new Forget(coordinator.Action, coordinator.Up?.Id, outcome), forced);

    /// <summary>A heuristic report arrived from below, or a Server could not do as it was told.</summary>
    internal void Damaged(Damage damage)
    {
        if (!_damages.Exists(d => d.Node == damage.Node && d.Branch.Equals(damage.Branch))
            && DamageBounds.Fitting(_damages.Count, damage) is { } fitting)
        {
            _damages.Add(fitting);
        }
    }

    /// <summary>
    /// Damage outlives the action: log-damage stays until an operator forgets it (SEM-4). Returns the position to wait
    /// for, 0 where there is none.
    /// </summary>
    /// <remarks>
    /// Suppose osaka rolled back by hand what tokyo then commits. Its confirm carries the report; but the connection
    /// may break, and the same report come a second time by C-RECOVER, or outside of all associations. Whichever way it
    /// comes, a damage is known by its node and branch, and is in the one record once.
    /// </remarks>
    internal long NoteDamage(Outcome outcome, bool reported)
    {
        // What a damage-report brought before the end is not put out by what the confirms bring (I10,
        // docs/internals/adr/0005).
        foreach (Damage known in lane.Damages.Find(coordinator.Action, coordinator.Up?.Id)?.Damages ?? [])
        {
            Damaged(known);
        }

        if (_damages.Count == 0)
        {
            return 0;
        }

        long noted = lane.Damages.Note(new LogDamage(
            coordinator.Action, coordinator.Up?.Id, coordinator.Up?.Superior, outcome, [.. _damages], reported));
        foreach (LocalBranch branch in coordinator.Branches.Locals.Where(b => b.ReportedDamage))
        {
            branch.ForgetOutcome(noted);
        }

        return noted;
    }

    private void Trace(string what, long after) =>
        lane.Trace(coordinator.Action, lane.SelfLabel, lane.SelfLabel, what, after);
}
