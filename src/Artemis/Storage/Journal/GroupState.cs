using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>The state of a checkpoint.</summary>
internal enum CheckpointStatus
{
    /// <summary>Stored but not prepared, which is equivalent to rolled back.</summary>
    Taken,

    /// <summary>Prepared and not decided: in doubt.</summary>
    Ready,

    /// <summary>Committed: a restart may use it.</summary>
    Committed,

    /// <summary>Rolled back. Later checkpoints may still build on its pages.</summary>
    RolledBack,
}

/// <summary>One checkpoint in the <see cref="GroupState"/>.</summary>
internal sealed record CheckpointRecord(long Number, long Previous, CheckpointFigures Figures)
{
    internal CheckpointStatus Status { get; init; }

    /// <summary>The transaction, where one was prepared or decided.</summary>
    internal AtomicActionId? Action { get; init; }

    internal BranchId? Branch { get; init; }

    internal ManagerIdentity? Manager { get; init; }

    /// <summary>Committed in one phase, and the manager may still ask.</summary>
    internal bool IsKept { get; init; }

    /// <summary>Dropped, though the manager may still ask: what became of it is known, and nothing else.</summary>
    internal bool IsGone { get; init; }
}

/// <summary>The state that results from replaying a journal. The store applies each record that it appends.</summary>
internal sealed class GroupState
{
    private readonly SortedDictionary<long, CheckpointRecord> _checkpoints = [];

    internal long Incarnation { get; private set; }

    internal ManagerIdentity? Manager { get; private set; }

    /// <summary>The highest number that was ever stored.</summary>
    internal long LastNumber { get; private set; }

    /// <summary>The checkpoint of the last restart; 0: there was none.</summary>
    internal long RestartedFrom { get; private set; }

    /// <summary>The highest number at the last restart: those up to it belong to a past that never was.</summary>
    internal long RestartedAfter { get; private set; }

    /// <summary>Null unless the commit log is in use.</summary>
    internal DirectCommitsAgreed? Agreement { get; set; }

    internal IEnumerable<CheckpointRecord> Checkpoints => _checkpoints.Values.Where(c => !c.IsGone);

    /// <summary>What the manager may still ask for.</summary>
    internal IEnumerable<CheckpointRecord> Unresolved =>
        _checkpoints.Values.Where(c => c.Status == CheckpointStatus.Ready || c.IsKept);

    internal CheckpointRecord? this[long number] =>
        _checkpoints.GetValueOrDefault(number) is { IsGone: false } one ? one : null;

    /// <summary>Those in doubt.</summary>
    internal IEnumerable<CheckpointRecord> InDoubt =>
        _checkpoints.Values.Where(c => c.Status == CheckpointStatus.Ready);

    /// <summary>Those that a restart may take without being told which: SEM-21.</summary>
    internal IEnumerable<CheckpointRecord> Candidates => Checkpoints.Where(
        c => c.Status == CheckpointStatus.Committed && (c.Number > RestartedAfter || c.Number == RestartedFrom));

    /// <summary>Takes one more record.</summary>
    internal void Apply(JournalRecord record)
    {
        switch (record)
        {
            case ServerStarted started:
                Incarnation = started.Incarnation;
                break;
            case ManagerSeen met:
                Manager = met.Manager;
                break;
            case StoredCheckpoint taken:
                LastNumber = Math.Max(LastNumber, taken.Number);
                _checkpoints[taken.Number] = new CheckpointRecord(taken.Number, taken.Previous, taken.Figures);
                break;
            case CheckpointPrepared ready:
                Change(ready.Number, c => Promised(c, ready.Action, ready.Branch, ready.Manager) with
                {
                    Status = CheckpointStatus.Ready,
                });
                break;
            case CheckpointCommitted committed:
                Change(committed.Number, c => c with { Status = CheckpointStatus.Committed });
                break;
            case CommittedInOnePhase alone:
                Change(alone.Number, c => Promised(c, alone.Action, alone.Branch, alone.Manager) with
                {
                    Status = CheckpointStatus.Committed,
                    IsKept = true,
                });
                break;
            case CheckpointRolledBack rolledBack:
                Change(rolledBack.Number, c => c with { Status = CheckpointStatus.RolledBack });
                break;
            case OutcomeForgotten forgotten:
                Change(forgotten.Number, c => c with { IsKept = false });
                if (_checkpoints.GetValueOrDefault(forgotten.Number) is { IsGone: true })
                {
                    _checkpoints.Remove(forgotten.Number);
                }

                break;
            case RestartedFrom restarted:
                RestartedFrom = restarted.Number;
                RestartedAfter = restarted.LastNumber;
                LastNumber = Math.Max(LastNumber, restarted.LastNumber);
                break;
            case DirectCommitsAgreed agreed:
                Agreement = agreed;
                break;
            case CheckpointsDropped dropped:
                dropped.Numbers.ToList().ForEach(Drop);
                break;
        }
    }

    /// <summary>Marks all numbers up to this one as used.</summary>
    internal void SkipTo(long number) => LastNumber = Math.Max(LastNumber, number);

    /// <summary>The fewest records that fold into the same.</summary>
    internal JournalRecord[] ToRecords()
    {
        List<JournalRecord> records = [new ServerStarted(Incarnation)];
        if (Manager is { } manager)
        {
            records.Add(new ManagerSeen(manager));
        }

        records.Add(new RestartedFrom(RestartedFrom, RestartedAfter));
        foreach (CheckpointRecord c in _checkpoints.Values)
        {
            records.Add(new StoredCheckpoint(c.Number, c.Previous, c.Figures));
            if (c.IsKept)
            {
                records.Add(new CommittedInOnePhase(c.Number, c.Action!, c.Branch!, c.Manager!));
                records.AddRange(c.IsGone ? [new CheckpointsDropped([c.Number])] : []);
            }
            else
            {
                if (c.Action is not null)
                {
                    records.Add(new CheckpointPrepared(c.Number, c.Action, c.Branch!, c.Manager!));
                }

                records.AddRange(EndOf(c));
            }
        }

        if (!_checkpoints.ContainsKey(LastNumber) && LastNumber > 0)
        {
            // The highest number has to survive its checkpoint: numbers are never given twice.
            records.Add(new StoredCheckpoint(LastNumber, 0, new CheckpointFigures(0, 0, 0, 0, 0, false)));
            records.Add(new CheckpointsDropped([LastNumber]));
        }

        return Agreement is null ? [.. records] : [.. records, Agreement];
    }

    private static IEnumerable<JournalRecord> EndOf(CheckpointRecord c) => c.Status switch
    {
        CheckpointStatus.Committed => [new CheckpointCommitted(c.Number)],
        CheckpointStatus.RolledBack => [new CheckpointRolledBack(c.Number)],
        _ => [],
    };

    private static CheckpointRecord Promised(
        CheckpointRecord c, AtomicActionId action, BranchId branch, ManagerIdentity manager) =>
        c with { Action = action, Branch = branch, Manager = manager };

    private void Drop(long number)
    {
        if (_checkpoints.GetValueOrDefault(number) is { IsKept: true } kept)
        {
            _checkpoints[number] = kept with { IsGone = true };
        }
        else
        {
            _checkpoints.Remove(number);
        }
    }

    private void Change(long number, Func<CheckpointRecord, CheckpointRecord> change)
    {
        if (_checkpoints.TryGetValue(number, out CheckpointRecord? c))
        {
            _checkpoints[number] = change(c);
        }
    }
}
