namespace Ccr.Resources.Databases;

/// <summary>
/// The failure detector for slots: what a series of heartbeats has shown. It only determines when to try a takeover. A
/// wrong suspicion costs retries, and never changes an outcome. A failed heartbeat starts a new series.
/// </summary>
internal sealed class FailureDetector
{
    /// <summary>
    /// How many heartbeats must show an unchanged row before its owner is overdue: with a session of the owner, and
    /// without one.
    /// </summary>
    public const int MissedBeatsWithSession = 5, MissedBeatsWithoutSession = 2;

    private readonly Dictionary<string, Seen> _seen;

    private FailureDetector(Dictionary<string, Seen> seen, bool isProcessStart) =>
        (_seen, IsProcessStart) = (seen, isProcessStart);

    /// <summary>
    /// The series before a process's first heartbeat. Owners without a session count as dead at once.
    /// </summary>
    public static FailureDetector AtStart { get; } = new([], isProcessStart: true);

    /// <summary>The series after a failure, which may have ended the sessions of living owners too.</summary>
    public static FailureDetector AfterFailure { get; } = new([], isProcessStart: false);

    public IEnumerable<SlotRow> Rows => _seen.Values.Select(one => one.Row);

    /// <summary>True while an owner behind a pooler has neither shown a heartbeat nor missed enough of them.</summary>
    public bool IsUndecided => _seen.Values.Any(
        one => one is
        {
            Row: { Status: SlotRow.Taken, IsDirect: false },
            HasChanged: false,
            MissedBeats: < MissedBeatsWithSession,
        });

    private bool IsProcessStart { get; }

    /// <summary>The series with one more heartbeat.</summary>
    public FailureDetector With(IEnumerable<SlotRow> rows) => new(
        rows.ToDictionary(row => row.Node, row => Next(_seen.GetValueOrDefault(row.Node), row), StringComparer.Ordinal),
        isProcessStart: false);

    /// <summary>True when the row has not changed since the last heartbeat, and its owner seems to be gone.</summary>
    public bool IsOverdue(SlotRow row) =>
        _seen.GetValueOrDefault(row.Node) is { Row.Status: SlotRow.Taken } seen
        && (seen.Row.Mark, seen.Row.Beat) == (row.Mark, row.Beat)
        && (seen.MissedBeats >= MissedBeatsWithSession
            || (seen.Row is { IsDirect: true, HasSession: false }
                && (seen.HadSession || seen.MissedBeats >= MissedBeatsWithoutSession)));

    /// <summary>True when the process with this tag seems to be alive.</summary>
    public bool IsAlive(string tag) =>
        Rows.Any(row => row.Owner == tag && row.Status == SlotRow.Taken && !IsOverdue(row));

    private Seen Next(Seen? before, SlotRow row)
    {
        if (before is null || before.Row.Mark != row.Mark)
        {
            return new Seen(row, 0, row.HasSession || IsProcessStart, HasChanged: before is not null);
        }

        bool isSilent = before.Row.Beat == row.Beat;
        return new Seen(
            row, isSilent ? before.MissedBeats + 1 : 0,
            row.HasSession || before.Row.HasSession || (isSilent && before.HadSession), before.HasChanged || !isSilent);
    }

    private sealed record Seen(SlotRow Row, int MissedBeats, bool HadSession, bool HasChanged);
}
