namespace Ccr.Messaging;

/// <content>
/// Decides how many messages the broker may deliver. Each held message risks a return to the queue, so the prefetch is
/// only the concurrency, and the deliveries end before the channel is closed.
/// </content>
internal sealed partial class ConsumerMachine
{
    /// <summary>
    /// How long a delivery may take after the prefetch has got room for it. A quorum queue counts a delivery that
    /// crosses the cancellation of its subscription as a return.
    /// </summary>
    private const int QuietMs = 250;

    /// <summary>The bounds of the held messages: those beyond the concurrency, and those of an alarm.</summary>
    private const int ExtraWaitingMax = 8, StalledMax = 1_000;

    /// <summary>The finished messages whose acknowledgement has not begun.</summary>
    private readonly List<HeldMessage> _finished = [];
    private readonly HashSet<HeldMessage> _acknowledging = [];
    private Intake _intake;
    private long? _quietAtMs;

    /// <summary>Messages up to this number no longer count against the prefetch.</summary>
    private long _lastOfEarlierSubscription;

    private enum Intake
    {
        Open,
        Changing,
        Ended,
    }

    /// <summary>True if closing the channel would neither waste an attempt nor repeat an effect.</summary>
    private bool IsIdle => _busy.Values.All(one => one.IsReturned) && _acknowledging.Count == 0
        && (_isAborted
            || (_copying is null && _parking.All(IsStalled) && !_waiting.Concat(_parking).Any(MustBeParked)));

    /// <summary>True if later messages must wait for a held message.</summary>
    private bool HoldsOrder => concurrency == 1 && _finished.Count == 0
        && (_copying is not null
            || _waiting.Concat(_parking).Concat(_busy.Values).Any(one => !one.IsReturned && !IsStalled(one)));

    /// <summary>True if a return could lose a message. An outage does not close the channel then.</summary>
    private bool HoldsOnlyCopy => _waiting.Concat(_parking).Any(one => one.NeedsCopy || one.LacksCopy);

    public void Unsubscribed() => _intake = IsSubscribed ? Intake.Ended : _intake;

    /// <summary>The message was acknowledged, or its channel is closed.</summary>
    public void Settled(HeldMessage message)
    {
        _acknowledging.Remove(message);
        _quietAtMs = null;
    }

    private void Finish(HeldMessage message)
    {
        Release(message);
        if (!message.IsReturned) // otherwise its next delivery is a duplicate
        {
            _finished.Add(message);
        }
    }

    private void AdvanceSubscription()
    {
        _quietAtMs ??= _nowMs + QuietMs;
        bool isLeaving = _isStopping || (_whyDown is not null && IsDue(_downSinceMs + HoldMs) && !HoldsOnlyCopy);

        // Each acknowledgement causes another delivery, so none is sent just before a cancellation.
        if (_intake == Intake.Ended || (_intake == Intake.Open && !isLeaving))
        {
            _finished.ForEach(one => Steps.Enqueue(new(StepKind.Acknowledge, one)));
            _acknowledging.UnionWith(_finished);
            _finished.Clear();
        }

        StartWork();
        if (_intake == Intake.Changing)
        {
            return;
        }

        if (isLeaving)
        {
            Leave();
        }
        else if (_whyDown is null && (_intake == Intake.Ended || (_acknowledging.Count == 0 && IsClogged())))
        {
            (_intake, _lastOfEarlierSubscription) = (Intake.Changing, _deliveries);
            Steps.Enqueue(new(StepKind.Resubscribe));
        }
    }

    /// <summary>
    /// A cancellation lets the successor of a single active consumer begin. So an ordered consumer cancels only when
    /// its message is finished, and not at all if it returns that message.
    /// </summary>
    private void Leave()
    {
        if (_intake == Intake.Ended || _isAborted || HoldsOrder)
        {
            if (IsIdle)
            {
                Close(_whyDown);
            }
        }
        else if (_acknowledging.Count == 0 && IsDue(_quietAtMs!.Value))
        {
            _intake = Intake.Changing;
            Steps.Enqueue(new(StepKind.Unsubscribe));
        }
    }

    /// <summary>
    /// True if half of the prefetch is taken by messages that others may overtake. A quorum queue cannot change the
    /// prefetch of a subscription, so only a new subscription makes room.
    /// </summary>
    private bool IsClogged()
    {
        if (_waiting.Count + _parking.Count == 0)
        {
            return false;
        }

        (int stalled, int others, int clogging) = (0, 0, 0);
        foreach (HeldMessage message in _waiting.Concat(_parking))
        {
            bool isStalled = IsStalled(message);
            bool pauses = concurrency > 1 && message.DueMs > _nowMs + ConflictPauseMsMax;
            _ = isStalled ? stalled++ : others++;
            clogging += (isStalled || pauses) && message.Number > _lastOfEarlierSubscription ? 1 : 0;
        }

        return 2 * clogging >= concurrency && stalled < StalledMax && others < concurrency + ExtraWaitingMax;
    }
}
