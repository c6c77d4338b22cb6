using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>What is known of an action that is not live at its root here: the first of these that holds.</summary>
internal enum Knowledge
{
    /// <summary>It stopped an earlier start and is set aside for the operator (SEM-16).</summary>
    Held,

    /// <summary>It has ended, and its outcome is kept (SEM-1).</summary>
    Ended,

    /// <summary>It was opened at another node, which alone can say how it ended.</summary>
    OpenedElsewhere,

    /// <summary>It is not open yet: a session that has leased its identifier may still open it (SEM-9).</summary>
    Leased,

    /// <summary>It committed, and its Client has said that it knows.</summary>
    Acknowledged,

    /// <summary>A Server may have decided it alone before our start, and has not reported yet (SEM-5).</summary>
    NotReported,

    /// <summary>It is so old that a committed outcome may have been dropped, unacknowledged (SEM-1).</summary>
    Forgotten,

    /// <summary>There is no record of it, and there would be one if it had committed: it was rolled back.</summary>
    Presumed,
}

/// <summary>What is known of one action, and what follows for whoever asks.</summary>
/// <param name="Action">The action.</param>
/// <param name="Is">What is known.</param>
/// <param name="Ended">How it ended, where that is kept.</param>
/// <param name="Silent">The Server that may know more, where one has not reported yet.</param>
internal sealed record KnownAction(
    AtomicActionId Action, Knowledge Is, EndedAction? Ended = null, string? Silent = null)
{
    /// <summary>It was rolled back: nothing that belongs to it can commit any more.</summary>
    internal bool IsRolledBack => Is == Knowledge.Presumed || Ended is { Outcome: Outcome.RolledBack };

    /// <summary>Why it can be neither closed nor rolled back now.</summary>
    internal Refusal Objection => Is switch
    {
        Knowledge.Held => new(RefusalCode.Held,
            $"{Action} caused an internal error at an earlier start of this node, and is quarantined: see 'ccrctl list "
            + "--held'."),
        Knowledge.Ended => new(RefusalCode.WrongState,
            $"{Action} has ended: {Ended!.Outcome}. That cannot be changed any more."),
        Knowledge.OpenedElsewhere => new(RefusalCode.NotPermitted,
            $"{Action} was opened at {Action.Owner}: it can only be ended there."),
        Knowledge.Leased => new(RefusalCode.NotPermitted, $"Another session may open {Action}."),
        Knowledge.NotReported => new(RefusalCode.RetryLater, $"{Silent} may know {Action} and has not reported yet."),
        Knowledge.Presumed => new(RefusalCode.UnknownAction,
            $"There is no record of {Action}: it was rolled back."),
        _ => new(RefusalCode.OutcomeForgotten, $"The outcome of {Action} has been forgotten."),
    };
}

/// <summary>
/// The one place that says what is known of an action that is not live. All who ask get the same answer: a Client that
/// closes, rolls back or asks, a session that enlists, a Server that reports what it found.
/// </summary>
/// <remarks>
/// The order matters. Suppose tokyo told its Server to decide an action alone, and was killed before the answer came.
/// After the restart no record names that action, as none names one that was rolled back. But the log names the Server:
/// until that has reported, the Client is told "retry later", never "rolled back".
/// </remarks>
internal sealed class KnownActions(Lane lane)
{
    private readonly HashSet<AtomicActionId> _held = [];

    /// <summary>Servers that may hold outcomes of earlier starts, decided alone, and have not reported yet.</summary>
    private readonly SortedSet<string> _silent = new(StringComparer.Ordinal);

    /// <summary>Actions that are set aside.</summary>
    internal IReadOnlyCollection<AtomicActionId> Held => _held;

    internal KnownAction Of(AtomicActionId action) =>
        _held.Contains(action) ? new(action, Knowledge.Held)
        : lane.Ended.Find(action) is { } ended ? new(action, Knowledge.Ended, ended)
        : !action.Owner.Equals(lane.SelfTitle) ? new(action, Knowledge.OpenedElsewhere)
        : lane.Leases.MayOpen(lane.Self.Epoch, action) ? new(action, Knowledge.Leased)
        : lane.Ended.WasAcknowledged(action) ? new(action, Knowledge.Acknowledged)
        : _silent.Count > 0 && !IsOfThisStart(action) ? new(action, Knowledge.NotReported, Silent: _silent.Min)
        : new(action, lane.Ended.MayHaveDropped(action) ? Knowledge.Forgotten : Knowledge.Presumed);

    internal bool IsHeld(AtomicActionId action) => _held.Contains(action);

    internal void Hold(AtomicActionId action) => _held.Add(action);

    /// <summary>From the log: this Server may know outcomes that nobody else knows.</summary>
    internal void MayBeKnownTo(string server) => _silent.Add(server);

    /// <summary>The Server has said all that it knows.</summary>
    internal void HasReported(string server) => _silent.Remove(server);

    private bool IsOfThisStart(AtomicActionId action) =>
        action.Suffix.TryGetCounter(out uint epoch, out _) && epoch == lane.Self.Epoch;
}
