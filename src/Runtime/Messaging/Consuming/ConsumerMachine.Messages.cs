namespace Ccr.Messaging;

/// <content>Decides which message runs when, and how its failures are counted.</content>
internal sealed partial class ConsumerMachine
{
    /// <summary>
    /// The number of crash notes at which a message is parked. A first delivery leaves no note, so four notes mean five
    /// crashes.
    /// </summary>
    public const int NotedCrashesMax = 4;

    /// <summary>The retries that do not count against a message.</summary>
    public const int ConflictsMax = 50, InterruptionsMax = 10;

    /// <summary>
    /// After this many uncounted failures a message runs alone, because the other handlers may cause them.
    /// </summary>
    private const int FailuresBeforeRunningAlone = 5;

    private const int ConflictPauseMs = 10, ConflictPauseMsMax = 100, InterruptionPauseMs = 100;

    /// <summary>Bounds the tallies of returned messages, which may go to another replica and never come back.</summary>
    private const int TalliesMax = 10_000;

    private readonly LinkedList<HeldMessage> _waiting = [];
    private readonly Queue<HeldMessage> _toRenew = [];
    private readonly Dictionary<string, HeldMessage> _busy = [];
    private readonly Dictionary<string, MessageTally> _returned = [];
    private readonly WorkerLimit _workers = new(concurrency);
    private HeldMessage? _alone, _renewing;
    private long _deliveries;

    /// <summary>The number of duplicates that the inbox has recognized.</summary>
    public long Duplicates { get; private set; }

    /// <summary>True if closing the channel would neither waste an attempt nor repeat an effect.</summary>
    private bool IsIdle => _busy.Values.All(one => one.IsReturned)
        && (_isAborted || (_renewing is null && !_waiting.Any(MustBeParked)));

    public void Delivered(HeldMessage message)
    {
        if (!TakesDeliveries)
        {
            return;
        }

        message.Number = ++_deliveries;
        if (message.Id.Length == 0)
        {
            message.Tally.Verdict = ParkReason.NoId;
        }
        else if (message.IsRedelivered && _returned.Remove(message.Id, out MessageTally? earlier))
        {
            message.Tally = earlier;
        }

        if (message.NearsDeliveryLimit)
        {
            _toRenew.Enqueue(message);
        }
        else
        {
            _waiting.AddLast(message);
        }
    }

    /// <summary>
    /// Reports the end of a Renew step. If the broker has refused the copy, as for a full queue, the original message
    /// is handled.
    /// </summary>
    public void Renewed(HeldMessage message, bool isCopied)
    {
        _renewing = _renewing == message ? null : _renewing;
        if (!isCopied)
        {
            Wait(message, dueMs: 0);
        }
    }

    public void Counted(HeldMessage message, int crashes)
    {
        message.Crashes = crashes;
        message.Tally.Verdict ??= crashes >= NotedCrashesMax ? ParkReason.Crashes : null;
        Release(message);
        Wait(message, dueMs: 0);
    }

    /// <summary>Reports that an attempt has passed the inbox check, and calls the handler.</summary>
    /// <param name="message">The attempt's message.</param>
    /// <param name="isPooled">True if the inbox's database is behind a pooler.</param>
    public void Entered(HeldMessage message, bool isPooled) => _workers.Enter(message, isPooled);

    public void Ended(HeldMessage message, AttemptResult result, long nowMs)
    {
        _workers.End(message, nowMs);
        Duplicates += result.End == AttemptEnd.Duplicate ? 1 : 0;
        if (result.Error is not null)
        {
            Release(message);
            Wait(message, nowMs + CountFailure(message, result, nowMs));
        }
        else if (message.IsReturned)
        {
            Release(message); // its next delivery is a duplicate
        }
        else
        {
            Steps.Enqueue(new(StepKind.Acknowledge, message));
        }
    }

    /// <summary>The message was acknowledged or parked, or its channel is closed.</summary>
    public void Settled(HeldMessage message)
    {
        _whyNotParked = message.Tally.Verdict is null ? _whyNotParked : null;
        Release(message);
    }

    public void NotParked(HeldMessage message, string why, long nowMs)
    {
        _whyNotParked = message.IsReturned ? _whyNotParked : why;
        Release(message);
        Wait(message, nowMs + PauseMs(message.Tally.FailedParks++));
    }

    /// <summary>
    /// True after an effect outside the transaction. Such a message must not go back to the queue, where another
    /// process would run it again.
    /// </summary>
    private static bool MustBeParked(HeldMessage message) => message.Tally.Verdict == ParkReason.EffectOutside;

    private static bool RunsAlone(HeldMessage message) => message.Crashes > 0
        || (message.Tally is { Attempts: 0 } tally
            && tally.Conflicts + tally.Interruptions >= FailuresBeforeRunningAlone);

    /// <summary>
    /// Counts a failure, and returns the pause before the next attempt. This is the only rule that distinguishes an
    /// outage from a failed attempt.
    /// </summary>
    private int CountFailure(HeldMessage message, AttemptResult result, long nowMs)
    {
        MessageTally tally = message.Tally;
        tally.LastError = result.Error;
        if (result.End == AttemptEnd.EffectOutside)
        {
            tally.Verdict = ParkReason.EffectOutside;
            return 0;
        }

        if (result.Outage is { } outage)
        {
            _down.UnionWith(outage.Down);
            BeginOutage(outage.Why, nowMs);
            (tally.Conflicts, tally.Interruptions, message.Crashes) = (0, 0, null);
            return 0;
        }

        if (_isStopping)
        {
            return 0; // the stop may have caused the failure
        }

        if (result.End == AttemptEnd.Conflict && (tally.Conflicts += result.Runs) <= ConflictsMax)
        {
            return Math.Min(tally.Conflicts * ConflictPauseMs, ConflictPauseMsMax);
        }

        if (result.End == AttemptEnd.Interrupted && ++tally.Interruptions <= InterruptionsMax)
        {
            return PauseMs(tally.Interruptions - 1, InterruptionPauseMs);
        }

        if (++tally.Attempts >= attemptsMax)
        {
            tally.Verdict = ParkReason.Failures;
            return 0;
        }

        if (tally.Attempts == 1)
        {
            Steps.Enqueue(new(StepKind.ReportFailure, message));
        }

        return PauseMs(tally.Attempts - 1);
    }

    private void StartWork()
    {
        // Renewals come first, because a handler may crash the process. They run one at a time, to keep the messages in
        // order.
        if (_renewing is null && !_isAborted && _toRenew.TryDequeue(out _renewing))
        {
            KeepTally(_renewing); // the copy can arrive before its confirmation
            Steps.Enqueue(new(StepKind.Renew, _renewing));
        }

        for (LinkedListNode<HeldMessage>? node = _waiting.First;
            node is not null && _renewing is null && _alone is null && _workers.Allows(_busy.Count, _nowMs);)
        {
            (LinkedListNode<HeldMessage> current, HeldMessage message) = (node, node.Value);
            node = concurrency == 1 && !_isStopping ? null : node.Next;
            if (StepFor(message) is not { } kind || _busy.ContainsKey(message.Id) || !IsDue(message.DueMs))
            {
                continue;
            }

            if (kind == StepKind.Run && RunsAlone(message))
            {
                if (_busy.Count > 0)
                {
                    return;
                }

                _alone = message;
            }

            if (kind == StepKind.Run)
            {
                _workers.Start(message, _nowMs);
            }

            _waiting.Remove(current);
            _busy.Add(message.Id, message);
            Steps.Enqueue(new(kind, message));
        }
    }

    private StepKind? StepFor(HeldMessage message) =>
        _isStopping ? (MustBeParked(message) && !_isAborted ? StepKind.Park : null)
        : message.Tally.Verdict is not null ? StepKind.Park
        : _whyDown is not null ? null
        : message is { IsRedelivered: true, Crashes: null } ? StepKind.CountCrashes
        : StepKind.Run;

    private void Release(HeldMessage message)
    {
        _busy.Remove(message.Id);
        _alone = _alone == message ? null : _alone;
    }

    /// <summary>Puts a message back into the waiting list, in the order of delivery.</summary>
    private void Wait(HeldMessage message, long dueMs)
    {
        if (message.IsReturned)
        {
            return;
        }

        message.DueMs = dueMs;
        LinkedListNode<HeldMessage>? later = _waiting.First;
        while (later?.Value.Number < message.Number)
        {
            later = later.Next;
        }

        _ = later is null ? _waiting.AddLast(message) : _waiting.AddBefore(later, message);
    }

    private void ReturnAll()
    {
        if (_returned.Count > TalliesMax)
        {
            _returned.Clear();
        }

        foreach (HeldMessage? message in _waiting.Concat(_toRenew).Concat(_busy.Values).Append(_renewing))
        {
            if (message is { IsReturned: false })
            {
                message.IsReturned = true;
                KeepTally(message);
            }
        }

        _waiting.Clear();
        _toRenew.Clear();
        _renewing = null;
    }

    /// <summary>
    /// Keeps a returned message's tally for its redelivery. Otherwise a message whose attempts outlast each
    /// subscription would never be parked.
    /// </summary>
    private void KeepTally(HeldMessage message)
    {
        if (message.Tally.LastError is not null || _busy.GetValueOrDefault(message.Id)?.Tally == message.Tally)
        {
            _returned[message.Id] = message.Tally;
        }
    }
}
