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
    private readonly HashSet<HeldMessage> _parking = [];
    private readonly Dictionary<string, HeldMessage> _busy = [];
    private readonly Dictionary<string, MessageTally> _returned = [];
    private readonly WorkerLimit _workers = new(concurrency);
    private HeldMessage? _alone, _copying;
    private long _deliveries;

    /// <summary>The number of duplicates that the inbox has recognized.</summary>
    public long Duplicates { get; private set; }

    /// <summary>A message whose parking an alarm has blocked takes no worker.</summary>
    private int Working => _busy.Count + (_alarm is null ? _parking.Count : 0);

    /// <summary>Counts a failure that is no outage, and returns the pause before the next attempt.</summary>
    public static int Count(MessageTally tally, AttemptResult result, int attemptsMax)
    {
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

        return PauseMs(tally.Attempts - 1);
    }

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
        else if (_returned.Remove(message.Id, out MessageTally? earlier) && message.IsRedelivered)
        {
            message.Tally = earlier;
        }

        _waiting.AddLast(message);
    }

    /// <summary>
    /// Reports the end of a Copy step. An ordered consumer still handles the original in its place, so the copy is a
    /// duplicate unless the broker drops the original. The original is also handled if the broker has refused the
    /// copy, as for a full queue.
    /// </summary>
    public void Copied(HeldMessage message, bool isCopied)
    {
        _copying = _copying == message ? null : _copying;
        (message.IsCopied, message.LacksCopy) = (isCopied, !isCopied);
        message.NeedsCopy = !isCopied && _alarm is not null;
        if (isCopied && (concurrency > 1 || message.Crashes > 0 || message.Tally.Verdict is not null))
        {
            Finish(message);
        }
        else
        {
            message.Tally.HasSpareCopy |= isCopied;
            Wait(message, message.DueMs);
        }
    }

    public void Counted(HeldMessage message, int crashes)
    {
        message.Crashes = crashes;
        if (crashes > 0 && message.IsCopied)
        {
            Finish(message); // each spare copy would crash the process again
            return;
        }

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
        else
        {
            Finish(message);
        }
    }

    /// <summary>The error queue has a copy of the message.</summary>
    public void Parked(HeldMessage message)
    {
        _whyNotParked = null;
        if (message.Tally.HasSpareCopy)
        {
            _returned[message.Id] = message.Tally; // the copy is parked without further attempts
        }

        Finish(message);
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

    /// <summary>
    /// True if the message was returned, and may not have reached a handler yet. It runs before a message that may
    /// crash the process again, because a full queue takes no copy.
    /// </summary>
    private static bool IsBystander(HeldMessage message) =>
        message is { IsRedelivered: true, Crashes: null or 0, Tally: { LastError: null, Verdict: null } };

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

        bool isFirst = tally.Attempts == 0;
        int pauseMs = Count(tally, result, attemptsMax);
        if (isFirst && tally is { Attempts: 1, Verdict: null })
        {
            Steps.Enqueue(new(StepKind.ReportFailure, message));
        }

        return pauseMs;
    }

    /// <summary>
    /// True if the message waits for the end of an alarm, and the others may overtake it. A message that may crash the
    /// process does not run without its copy.
    /// </summary>
    private bool IsStalled(HeldMessage message) =>
        _alarm is not null && (message.Tally.Verdict is not null || message is { NeedsCopy: true, Crashes: > 0 });

    private void StartWork()
    {
        // Copies come first, because a handler may crash the process. They are made one at a time, to keep their order.
        if (_copying is null && !_isAborted && _alarm is null
            && _waiting.FirstOrDefault(one => one.NeedsCopy) is { } next)
        {
            _waiting.Remove(_copying = next);
            KeepTally(next); // the copy can arrive before its confirmation
            Steps.Enqueue(new(StepKind.Copy, next));
        }

        bool isBehind = false;
        for (LinkedListNode<HeldMessage>? node = _waiting.First;
            node is not null && _copying is null && _alone is null && !_isAborted && _workers.Allows(Working, _nowMs);)
        {
            (LinkedListNode<HeldMessage> current, HeldMessage message) = (node, node.Value);
            node = node.Next;
            if (IsStalled(message) || (isBehind && !(_isStopping && MustBeParked(message))))
            {
                continue;
            }

            isBehind = concurrency == 1;
            if (StepFor(message) is not { } kind || _busy.ContainsKey(message.Id) || !IsDue(message.DueMs)
                || (kind == StepKind.Run && message.Crashes > 0 && concurrency > 1 && _waiting.Any(IsBystander)))
            {
                continue;
            }

            if (kind == StepKind.Run && RunsAlone(message))
            {
                if (Working > 0)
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
            _ = kind == StepKind.Park ? _parking.Add(message) : _busy.TryAdd(message.Id, message);
            Steps.Enqueue(new(kind, message));
        }
    }

    /// <summary>During a stop nothing is tried a second time, unless the message must be parked.</summary>
    private StepKind? StepFor(HeldMessage message) => message switch
    {
        { Tally.Verdict: not null } =>
            _isStopping && message.Tally.FailedParks > 0 && !MustBeParked(message) ? null : StepKind.Park,
        _ when _whyDown is not null => null,
        { Tally.LastError: not null } or { Crashes: > 0 } when _isStopping => null,
        { IsRedelivered: true, Crashes: null } => StepKind.CountCrashes,
        _ => StepKind.Run,
    };

    private void Release(HeldMessage message)
    {
        _ = _busy.GetValueOrDefault(message.Id) == message && _busy.Remove(message.Id);
        _parking.Remove(message);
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

        foreach (HeldMessage? message in _waiting.Concat(_parking).Concat(_busy.Values).Concat(_finished)
            .Concat(_acknowledging).Append(_copying))
        {
            if (message is { IsReturned: false })
            {
                message.IsReturned = true;
                KeepTally(message);
            }
        }

        _finished.Clear();
        _waiting.Clear();
        _parking.Clear();
        _acknowledging.Clear();
        _copying = null;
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
