using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// Divides the rows of a page into calls of the sender, so that trouble with one destination delays no other. Only the
/// relay's loop uses it.
/// </summary>
internal sealed class Delivery(Func<IMessageSender> createSender, TimeProvider time)
{
    /// <summary>After so many failed calls in a row, with any destinations, the whole broker counts as down.</summary>
    private const int FailuresOfOutage = 32;

    /// <summary>The limit of calls in flight, which bounds the memory for destinations that hang.</summary>
    private const int InFlightMax = 1_000;

    /// <summary>
    /// The time budget of a page. Many messages of one key need a call each, and must not keep all other keys waiting.
    /// </summary>
    private static readonly TimeSpan PageTime = TimeSpan.FromMilliseconds(250), TimeOfRow = PageTime / 125;

    private readonly SenderCalls _calls = new(createSender, time);
    private readonly BatchSize _size = new();
    private readonly List<(Task<CallResult> Call, bool GoesAlone, bool BlocksDestination)> _inFlight = [];
    private int _failures;

    public Destinations Destinations { get; } = new(time);

    /// <summary>Called when <see cref="TakeFinishedAsync"/> has a result.</summary>
    public Action? CallFinished { get; set; }

    /// <summary>True while the result of a call that is expected to succeed has not been collected.</summary>
    public bool IsSending => _inFlight.Exists(call => !call.GoesAlone);

    /// <summary>
    /// Sends rows that are sorted by sequence number. Rows with the same key go into successive calls. Never throws.
    /// </summary>
    public async Task<Delivered> SendAsync(List<OutboxRow> rows, CancellationToken stop)
    {
        Delivered result = new();
        long start = time.GetTimestamp();
        try
        {
            foreach (List<OutboxRow> batch in BatchesOf(rows))
            {
                await SendBatchAsync([.. batch], result, start, stop).ConfigureAwait(false);
                if (batch.Exists(row => !result.Confirmed.Contains(row.Seq)) || time.GetElapsedTime(start) > PageTime)
                {
                    break; // the next page knows which keys are blocked now
                }
            }
        }
        catch (Exception e)
        {
            result.Failure = e;
        }

        Destinations.EndPage();
        return result;
    }

    /// <summary>Returns the result of a finished call that has outlasted its page, or null.</summary>
    public async ValueTask<(OutboxRow[] Rows, Delivered Result)?> TakeFinishedAsync()
    {
        if (_inFlight.FindIndex(one => one.Call.IsCompleted) is not (>= 0 and int index))
        {
            return null;
        }

        (CallResult call, Delivered result) = (await _inFlight[index].Call.ConfigureAwait(false), new());
        Destinations.Of(call.Rows[0]).IsBusy &= !_inFlight[index].BlocksDestination;
        _inFlight.RemoveAt(index);
        RecordResult(call, result);
        if (call.Failure is null)
        {
            Destinations.Of(call.Rows[0]).ResumeSeq = call.Rows[0].Seq;
        }

        return (call.Rows, result);
    }

    /// <summary>The first batch has the first row of each key, the second one the second, and so on.</summary>
    private static List<List<OutboxRow>> BatchesOf(List<OutboxRow> rows)
    {
        List<List<OutboxRow>> batches = [];
        Dictionary<long, int> counts = [];
        foreach (OutboxRow row in rows)
        {
            int index = row.KeyHash is { } key ? (counts[key] = counts.GetValueOrDefault(key) + 1) - 1 : 0;
            if (index == batches.Count)
            {
                batches.Add([]);
            }

            batches[index].Add(row);
        }

        return batches;
    }

    /// <summary>How long the other destinations wait for a concurrent call.</summary>
    private static TimeSpan WaitTimeFor(OutboxRow[] rows) => PageTime + (rows.Length * TimeOfRow);

    private async Task SendBatchAsync(List<OutboxRow> left, Delivered result, long start, CancellationToken stop)
    {
        (bool isSplit, TimeSpan limit) = (false, PageTime);
        do
        {
            await _calls.PrepareAsync(stop).ConfigureAwait(false);
            OutboxRow[][] calls =
            [
                .. left.GroupBy(row => isSplit || _calls.AreConcurrent ? MessageHeaders.RouteOf(row) : "")
                    .Take(_calls.AreConcurrent ? int.MaxValue : 1).Select(NextCallOf),
            ];
            HashSet<OutboxRow> tried = [.. calls.SelectMany(rows => rows)];
            foreach (CallResult call in await CallAsync(calls, result, stop).ConfigureAwait(false))
            {
                if (call is { Failure: not null, HasHung: false } && !MessageHeaders.HaveOneRoute(call.Rows))
                {
                    // The error may be that of one destination.
                    (isSplit, limit) = (true, time.GetElapsedTime(start) + (SenderCalls.Timeout / 3));
                    tried.Clear();
                }
                else
                {
                    RecordResult(call, result);
                }
            }

            stop.ThrowIfCancellationRequested();
            left.RemoveAll(row => tried.Contains(row) || (Destinations.IsWaiting(row) && !Destinations.IsProbe(row)));
        }
        while (left.Count > 0 && result.Failure is null && time.GetElapsedTime(start) <= limit);
    }

    /// <summary>
    /// Picks the rows of the next call. Probes and suspect rows come last, and go alone, because they may hang.
    /// </summary>
    private OutboxRow[] NextCallOf(IEnumerable<OutboxRow> rows)
    {
        int size = !_calls.AreConcurrent ? _size.Rows : Destinations.Find(rows.First())?.Size.Rows ?? BatchSize.Initial;
        return rows.Where(row => !Destinations.GoesAlone(row)).Take(size).ToArray() is [_, ..] usual
            ? usual
            : [rows.First()];
    }

    /// <summary>
    /// The timeout of a call. A call that is likely to hang blocks a sender without concurrent calls. So such calls get
    /// 2, 4, 2, 8, 2, 4, 2, 16 s and so on. Most timeouts are short, and some are long enough for a destination that is
    /// only slow.
    /// </summary>
    private TimeSpan TimeoutOf(OutboxRow[] rows)
    {
        if (_calls.AreConcurrent || !Destinations.GoesAlone(rows[0])
            || Destinations.Find(rows[0]) is not { HasHung: true } hung)
        {
            return SenderCalls.Timeout;
        }

        int number = hung.Failures > 0 ? hung.Failures : rows[0].Attempts + 1, factor = number & -number;
        return TimeSpan.FromTicks(Math.Min(factor * SenderCalls.ShortTimeout.Ticks, SenderCalls.Timeout.Ticks));
    }

    /// <summary>
    /// Starts the calls, and returns the results that arrive in time. The other calls stay in flight.
    /// </summary>
    private async Task<List<CallResult>> CallAsync(OutboxRow[][] calls, Delivered result, CancellationToken stop)
    {
        Task<CallResult>[] results = [.. calls.Select(rows => _calls.SendAsync(rows, TimeoutOf(rows), stop))];
        if (!_calls.AreConcurrent || _inFlight.Count >= InFlightMax)
        {
            return [.. await Task.WhenAll(results).ConfigureAwait(false)];
        }

        Task quick = Task.WhenAll(results.Where((_, i) => Destinations.Find(calls[i][0]) is not { } known
            || !(Destinations.GoesAlone(calls[i][0]) ? known.HasHung : known.IsSlow)));
        await quick.WaitAsync(calls.Max(WaitTimeFor), time, stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        List<CallResult> finished = [];
        foreach ((OutboxRow[] rows, Task<CallResult> call) in calls.Zip(results))
        {
            if (call.IsCompleted)
            {
                finished.Add(await call.ConfigureAwait(false));
                continue;
            }

            // A suspect row must not block the other messages of a destination that works.
            (Destination destination, bool goesAlone) = (Destinations.Of(rows[0]), Destinations.GoesAlone(rows[0]));
            bool blocksDestination = !goesAlone || destination.Failures > 0;
            destination.IsBusy |= blocksDestination;
            _inFlight.Add((call, goesAlone, blocksDestination));
            result.InFlight.AddRange(rows);
            _ = call.ContinueWith(_ => CallFinished?.Invoke(), TaskScheduler.Default);
        }

        return finished;
    }

    private void RecordResult(CallResult call, Delivered result)
    {
        result.Confirmed.UnionWith(call.Confirmed);
        result.Rejected.AddRange(call.Rejected);
        Destination? own = _calls.AreConcurrent ? Destinations.Of(call.Rows[0]) : null;
        if (call.Failure is not { } failure)
        {
            own?.IsSlow = call.Took > WaitTimeFor(call.Rows);
            if (!call.WasTraced)
            {
                (own?.Size ?? _size).Succeeded(call.Rows.Length, call.Took);
            }

            result.HasRecovered |= Destinations.Responded(call);
            _failures = 0;
        }
        else if (call.Rows is [var only] && Destinations.IsPoisonMessage(only))
        {
            result.Rejected.Add(new Rejection(only, failure.Message, failure));
        }
        else
        {
            if (call is { HasHung: true, Rows.Length: > 1 })
            {
                (own?.Size ?? _size).TimedOut();
                Destinations.Suspect(call.UnresolvedRows);
            }

            RecordFailure(call, result);
        }
    }

    private void RecordFailure(CallResult call, Delivered result)
    {
        if (!MessageHeaders.HaveOneRoute(call.Rows))
        {
            result.Outage = call.Failure;
            return;
        }

        bool wasKnown = Destinations.Find(call.Rows[0]) is { FailsAlone: true };
        Destination destination = Destinations.Failed(call, hasBlocked: !_calls.AreConcurrent);
        if (!destination.FailsAlone)
        {
            result.Outage = call.Failure;
        }
        else if (!wasKnown)
        {
            result.Failing.Add(destination);
        }

        if (destination.Failures == 1 && ++_failures >= FailuresOfOutage)
        {
            (result.Failure, _failures) = (call.Failure, 0);
        }
    }
}
