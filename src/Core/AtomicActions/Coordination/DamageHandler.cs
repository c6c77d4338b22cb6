using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// Keeps heuristic damage until an operator forgets it. If no APDU can carry the damage, it is reported to the
/// superior's manager until that manager acknowledges it (SEM-4).
/// </summary>
internal sealed class DamageHandler(Lane lane)
{
    private readonly List<Case> _cases = [];

    /// <summary>
    /// The damage that an operator has forgotten. A report that is repeated after a late or lost acknowledgement does
    /// not bring it back. After a restart it may come back once, because a duplicate report is better than a lost one.
    /// </summary>
    private readonly MostRecent<(AtomicActionId, NodeName, BranchId)> _forgotten = new(Limits.ForgottenDamagesMax);

    internal IEnumerable<LogDamage> All => _cases.Select(c => c.Record);

    /// <summary>Each damage record, with the time since when it is known, by the host's clock.</summary>
    internal IEnumerable<(LogDamage Record, long SinceMs)> Kept => _cases.Select(c => (c.Record, c.SinceMs));

    internal LogDamage? Find(AtomicActionId action, BranchId? branch) =>
        _cases.Find(c => c.Record.Action.Equals(action) && Equals(c.Record.Branch, branch))?.Record;

    /// <summary>True if the action has committed, and this branch is on record as a hazard.</summary>
    internal bool IsHazardOfCommit(AtomicActionId action, BranchId branch) => _cases.Exists(c =>
        c.Record.Action.Equals(action) && c.Record.Outcome == Outcome.Committed
        && c.Record.Damages.Any(d => d.Kind == DamageKind.Hazard && d.Branch.Equals(branch)));

    /// <summary>Logs new damage with a flush, and returns the log position to wait for.</summary>
    internal long Note(LogDamage record)
    {
        record = record with { TimeUs = Find(record.Action, record.Branch)?.TimeUs ?? lane.UtcUs };
        long noted = lane.Append(record, forced: true);
        lane.Trace(record.Action, lane.SelfLabel, lane.SelfLabel, "log-damage", noted);
        lane.Counters.Damaged += Find(record.Action, record.Branch) is null ? 1 : 0;
        Put(record).Report(noted);
        return noted;
    }

    /// <summary>Restores damage from the log after a restart.</summary>
    internal void Recovered(LogDamage record)
    {
        lane.Counters.Damaged++;
        Put(record).Report(0);
    }

    /// <summary>
    /// Repeats the unacknowledged reports now. The arguments limit that to one action or one node, unless they are
    /// null.
    /// </summary>
    internal void RetryNow(AtomicActionId? one, NodeName? node)
    {
        foreach (Case open in _cases.Where(c => (one is null || c.Record.Action.Equals(one))
            && (node is null || c.Record.Superior?.Node == node)).ToArray())
        {
            open.Report(0);
        }
    }

    /// <summary>Handles a node's message about damage, outside of any association.</summary>
    internal void Received(NodeName node, LinkMessage message)
    {
        switch (message)
        {
            case DamageReport report:
                Reported(node, report);
                break;
            case DamageNoted noted:
                Noted(noted);
                break;
            default:
                throw new InvariantException($"the lane takes no {message.GetType().Name} from a node");
        }
    }

    /// <summary>A node below reports damage against an action that was rolled back.</summary>
    private void Reported(NodeName from, DamageReport report)
    {
        long noted = Reported(report.Damage, report.Action);
        lane.Emit(new SendToNode(from, new DamageNoted(report.Action, report.Damage), noted));
    }

    /// <summary>
    /// Records damage of an action that has ended, and ignores a duplicate. Returns the log position to wait for.
    /// </summary>
    internal long Reported(Damage damage, AtomicActionId action, Outcome outcome = Outcome.RolledBack)
    {
        LogDamage? known = Find(action, null);
        bool counted = _cases.Exists(c => c.Record.Action.Equals(action) && c.Record.Damages.Any(d =>
            d.Node == damage.Node && d.Branch.Equals(damage.Branch)));
        if (counted || _forgotten.Contains((action, damage.Node, damage.Branch))
            || DamageBounds.Fitting(known?.Damages.Count ?? 0, damage) is not { } fitting)
        {
            return lane.ForcedPosition;
        }

        Damage[] damages = [.. known?.Damages ?? [], fitting];
        return Note(new LogDamage(action, null, null, known?.Outcome ?? outcome, damages, Reported: true));
    }

    /// <summary>The superior's manager has acknowledged the damage, so the report is not repeated.</summary>
    private void Noted(DamageNoted noted)
    {
        foreach (Case open in _cases.Where(c => !c.Record.Reported && c.Record.Action.Equals(noted.Action)).ToArray())
        {
            open.NotedBySuperior(noted.Damage);
        }
    }

    /// <summary>Forgets an action's damage on an operator's command (SEM-4).</summary>
    internal void Forget(SessionId session, ForgetDamage command)
    {
        Case[] cases = [.. _cases.Where(c => c.Record.Action.Equals(command.Action))];
        if (cases.Length == 0)
        {
            lane.Refuse(session, command.Reference, lane.Forgotten.Returned.Select(one => one.Commit)
                .FirstOrDefault(one => one.Action.Equals(command.Action)) is { } waiting
                    ? new Refusal(RefusalCode.WrongState, waiting.Damage.Text)
                    : new Refusal(RefusalCode.UnknownAction, $"{command.Action} has no damage recorded here."));
            return;
        }

        lane.Append(new OperatorNote(lane.UtcUs, command.Operator, $"forget {command.Action}"), forced: false);
        long forgotten = 0;
        foreach (Case one in cases)
        {
            one.Close();
            _cases.Remove(one);
            foreach (Damage damage in one.Record.Damages)
            {
                _forgotten.Add((command.Action, damage.Node, damage.Branch));
            }

            lane.Forgotten.Keep(one.Record, command.Operator);
            forgotten = lane.Append(new Forget(command.Action, one.Record.Branch, one.Record.Outcome), forced: true);
            if (one.Record is { Branch: null, Outcome: Outcome.Committed })
            {
                forgotten = lane.Ended.KeepRecord(command.Action) ?? forgotten;
            }
        }

        lane.Reply(command.Action, session,
            new Accomplished(command.Reference, $"The damage of {command.Action} is forgotten."), forgotten);
    }

    private Case Put(LogDamage record)
    {
        Case? known = _cases.Find(c => c.Record.Action.Equals(record.Action) && Equals(c.Record.Branch, record.Branch));
        if (known is null)
        {
            _cases.Add(known = new Case(lane, record));
        }

        known.Record = record;
        return known;
    }

    /// <summary>The damage of one branch, and its report to the superior.</summary>
    private sealed class Case(Lane lane, LogDamage record) : IDeadlineOwner
    {
        private readonly RecoveryBackoff _backoff = new(record.Action, lane.Options);
        private readonly List<Damage> _open = [.. record.Damages];

        internal LogDamage Record { get; set; } = record;

        internal long SinceMs { get; } = lane.MomentOf(record.TimeUs);

        internal void Report(long after)
        {
            if (Record.Reported || Record.Superior is not { } superior)
            {
                return;
            }

            foreach (Damage damage in _open)
            {
                lane.Emit(new SendToNode(superior.Node, new DamageReport(Record.Action, damage), after));
            }

            lane.Deadlines.Set(this, DeadlineKind.Damage, _backoff.NextMs());
        }

        internal void NotedBySuperior(Damage damage)
        {
            _open.RemoveAll(d => d.Node == damage.Node && d.Branch.Equals(damage.Branch));
            if (_open.Count == 0)
            {
                Close();
                Record = Record with { Reported = true };
                lane.Append(Record, forced: false);
            }
        }

        internal void Close() => lane.Deadlines.Clear(this, DeadlineKind.Damage);

        public void Reached(DeadlineKind kind) => Report(0);
    }
}
