using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Polly;
using Polly.Retry;

namespace Ccr.Resources.Databases;

/// <summary>
/// Carries out a manager's orders in one database. One scan serves all orders that came before it. Scanning, reporting
/// and finishing never overlap. Stock drivers leave an order for each branch that they have committed themselves, so
/// orders cause at most ten scans a second (SEM-10).
/// </summary>
internal sealed partial class RecoveryWorker(string name, IDatabase database, OrderTable orders, WorkerParts parts)
{
    private const int QuickFailureMs = 1_000;

    private readonly AsyncSignal _wake = new();
    private readonly DemandQueue _demands = new();
    private readonly ScanSchedule _schedule = new(parts);
    private readonly FailureLog _failures =
        DatabasesLog.FailuresOf(name, parts.Logger, DatabasesLog.DatabaseUnreachable);
    private readonly FailureLog _refusals = DatabasesLog.FailuresOf(name, parts.Logger);
    private readonly FailureLog _rights = DatabasesLog.FailuresOf(name, parts.Logger);
    private IManagerLink? _link;
    private IManagerLink? _reportedTo;
    private BranchScan? _scan;
    private long _nextForOrdersMs;
    private long _scanMs;

    public IDatabase Database => database;

    public OrderTable Orders => orders;

    /// <summary>Asked before a rollback, because the log does not know what a database has decided.</summary>
    public DecisionLookup? Decisions { get; set; }

    /// <summary>Sees the result of each scan before the manager does, and may stop the manager.</summary>
    public Func<IReadOnlyList<PreparedBranch>, CancellationToken, Task>? Inspect { get; set; }

    public OldBranchWatch Ages { get; } = new(name, parts.Self, parts.Logger);

    /// <summary>Why the database is not served, or null. It is not touched then.</summary>
    public string? Refused { get; private set; }

    /// <summary>Why it could not be reached at the last try; null when it could.</summary>
    public string? Unreachable { get; private set; }

    /// <summary>True when the last scans showed nothing, and nothing was ordered.</summary>
    public bool IsSettled => _schedule.IsClean && orders.Count == 0;

    /// <summary>What the last scan showed of this manager's branches; -1 before the first.</summary>
    public int OwnAtLastScan { get; private set; } = -1;

    /// <summary>A new session with the manager: it is told what the next scan shows.</summary>
    public void LinkIs(IManagerLink link)
    {
        Volatile.Write(ref _link, link);
        _wake.Set();
    }

    public void Wake() => _wake.Set();

    /// <summary>A Client is gone: what it prepared without the manager's knowledge is looked for (ADR 0012).</summary>
    public void LookSoon()
    {
        _schedule.Soon();
        _wake.Set();
    }

    /// <summary>Scans now and tells the manager; null when that was done, else why not.</summary>
    public Task<string?> ScanNowAsync(CancellationToken cancel)
    {
        Task<string?> done = _demands.Add(orders.NextNumber());
        _wake.Set();
        return done.WaitAsync(cancel);
    }

    /// <summary>The same, for a limited time.</summary>
    public async Task<string?> ScanInTimeAsync(CancellationToken cancel)
    {
        try
        {
            return await ScanNowAsync(cancel).WaitAsync(DatabaseLimits.Patience, parts.Time, cancel)
                .ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return Unreachable ?? "The database does not answer in time.";
        }
    }

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && Refused is null)
        {
            try
            {
                await _wake.WaitAsync(Pause(), parts.Time, stop).ConfigureAwait(false);
                await TurnAsync(stop).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                // Stopping: what is prepared stays so until the next start.
            }
            catch (Exception e)
            {
                _failures.Say(database.Explain(e)); // a lack of memory, too, may pass
            }
        }

        _demands.Complete(long.MaxValue, Refused ?? "The manager is stopping.");
    }

    private TimeSpan Pause()
    {
        long due = _schedule.DueMs;
        foreach (PendingOrder order in orders.All)
        {
            bool isListed = _scan?.Lists(order) == true;
            due = Math.Min(due, isListed ? order.NotBeforeMs : Math.Max(order.NotBeforeMs, _nextForOrdersMs));
        }

        bool isAsked = _demands.Any || (Volatile.Read(ref _link) is { } link && link != _reportedTo);
        return isAsked ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Max(0, due - parts.NowMs));
    }

    private async Task TurnAsync(CancellationToken stop)
    {
        while (await EndListedAsync(stop).ConfigureAwait(false))
        {
            // Orders came meanwhile for what the last scan showed: they need no other.
        }

        long now = parts.NowMs;
        PendingOrder[] waiting = [.. orders.All.Where(order => order.NotBeforeMs <= now)];
        bool isReportDue = _schedule.DueMs <= now || _demands.Any || Volatile.Read(ref _link) != _reportedTo;
        if (isReportDue || (waiting.Length > 0 && now >= _nextForOrdersMs))
        {
            await ScanAsync(waiting, stop).ConfigureAwait(false);
            if (Refused is not null)
            {
                return;
            }

            await LookIfDueAsync(stop).ConfigureAwait(false);
            if (isReportDue)
            {
                Report();
            }

            await SettleAbsentAsync(waiting, stop).ConfigureAwait(false);
            // A scan of thousands of branches holds up those who work there: it takes a third of the time at most.
            _nextForOrdersMs = parts.NowMs
                + Math.Clamp(2 * _scanMs, DatabaseLimits.OrdersGapMs, DatabaseLimits.BusyScanMs);
        }
        else if (_isLookWanted)
        {
            await LookIfDueAsync(stop).ConfigureAwait(false);
        }
    }

    private async Task ScanAsync(IReadOnlyList<PendingOrder> waiting, CancellationToken stop)
    {
        (long Number, long Ms) began = default;
        await LateRetry.RunAsync(
            cancel =>
            {
                began = (orders.NextNumber(), parts.NowMs);
                return ScanOnceAsync(waiting, cancel);
            },
            () => new ResiliencePipelineBuilder { TimeProvider = parts.Time }.AddRetry(Retry()).Build(), stop)
            .ConfigureAwait(false);
        Unreachable = null;
        _failures.IsWell();

        RetryStrategyOptions Retry() => new()
        {
            ShouldHandle = new PredicateBuilder().Handle<Exception>(_ => !stop.IsCancellationRequested),
            MaxRetryAttempts = int.MaxValue,
            BackoffType = DelayBackoffType.Exponential,
            UseJitter = true,
            Delay = DatabaseLimits.PauseMin,
            MaxDelay = DatabaseLimits.PauseMax,
            OnRetry = arguments =>
            {
                Unreachable = database.Explain(arguments.Outcome.Exception!);
                _schedule.Failed();
                _failures.Say(Unreachable);

                // A later request gets a new attempt, unless it would wait for another timeout.
                _demands.Complete(parts.NowMs - began.Ms < QuickFailureMs ? began.Number : long.MaxValue, Unreachable);
                return default;
            },
        };
    }

    private async Task ScanOnceAsync(IReadOnlyList<PendingOrder> waiting, CancellationToken cancel)
    {
        await AdmitAsync(cancel).ConfigureAwait(false);
        if (Refused is not null)
        {
            return;
        }

        Dictionary<int, BackendState> owners = [];
        foreach (PendingOrder order in waiting.Where(o => !o.Commits && o.Note is { Backend: not 0, Xid: 0 }))
        {
            if (!owners.TryGetValue(order.Note.Backend, out BackendState state))
            {
                // One look for all orders that came before it: thousands may have had a few owners.
                state = await database.StateOfBackendAsync(order.Note.Backend, cancel).ConfigureAwait(false);
                owners.Add(order.Note.Backend, state);
            }

            order.IsOwnerOver = state != BackendState.InTransaction; // hidden: a later scan tells
        }

        long number = orders.NextNumber(), began = parts.NowMs;
        IReadOnlyList<PreparedBranch> shown = await database.ScanAsync(cancel).ConfigureAwait(false);
        _scanMs = parts.NowMs - began;
        await (Inspect?.Invoke(shown, cancel) ?? Task.CompletedTask).ConfigureAwait(false);
        Ages.Look(shown);
        if (OwnAtLastScan < 0)
        {
            parts.Registry.AreUnused([name], areUnused: false); // any Client may work there
        }

        _scan = new BranchScan(shown, parts.Self, name, number);
        OwnAtLastScan = _scan.Own;
        WarnOf(_scan.NotEndable);
        if (database.TakeWarning() is { } warning)
        {
            _rights.Say(warning);
        }
    }

    /// <summary>The manager is told all that is prepared for it: it orders what is to be done (SEM-9).</summary>
    private void Report()
    {
        BranchScan scan = _scan!;
        _schedule.Scanned(scan.Own > 0 || orders.Count > 0);
        if (Volatile.Read(ref _link) is { IsLost: false } link)
        {
            int at = 0;
            do
            {
                int next = Math.Min(at + Client.ClientLimits.FoundPart, scan.Found.Count);
                link.Send(new Found(name, [.. scan.Found.Skip(at).Take(next - at)], Last: next == scan.Found.Count));
                link.Flush();
                at = next;
            }
            while (at < scan.Found.Count);
            _reportedTo = link;
        }

        _demands.Complete(scan.Number, null);
    }

    private async Task SettleAbsentAsync(IReadOnlyList<PendingOrder> waiting, CancellationToken stop)
    {
        BranchScan scan = _scan!;
        // What is listed is ended in the next turn.
        (PendingOrder Order, ManualResolution? ByHand)[] absent =
            [.. waiting.Where(o => !scan.Lists(o)).Select(o => (o, parts.Registry.Find(name, o.Branch)))];
        foreach ((PendingOrder Order, ManualResolution? ByHand)[] part in absent.Chunk(DatabaseLimits.SettledAtOnce))
        {
            await SettlePartAsync(part, stop).ConfigureAwait(false);
        }
    }

    private async Task SettlePartAsync((PendingOrder Order, ManualResolution? ByHand)[] part, CancellationToken stop)
    {
        BranchNote[] notes =
            [.. part.Where(p => OrderEnding.DependsOnFate(p.Order, p.ByHand)).Select(p => p.Order.Note)];
        IReadOnlyList<TransactionFate> fates = notes.Length == 0
            ? []
            : await database.FatesAsync(notes, stop).ConfigureAwait(false);
        // The log forgets a commit that is answered, so a failover must not bring its branch back.
        BranchScan? durable = !part.Any(p => p.Order.Commits) ? null
            : new(await database.ScanDurablyAsync(stop).ConfigureAwait(false), parts.Self, name, orders.NextNumber());

        int next = 0;
        foreach ((PendingOrder order, ManualResolution? byHand) in part)
        {
            TransactionFate fate = OrderEnding.DependsOnFate(order, byHand) ? fates[next++] : TransactionFate.Unknown;
            if (fate == TransactionFate.Doubtful && order.Commits)
            {
                fate = await ResolveDoubtAsync(order, stop).ConfigureAwait(false);
            }

            Ending? found = durable?.Lists(order) == true ? null
                : database is GoneDatabase ? GoneDatabase.EndingOf(order)
                : OrderEnding.OfAbsent(order, database.Product, byHand, fate);
            if (found is { } ending)
            {
                Answer(order, ending, byHand);
            }
            else
            {
                order.Defer(parts.NowMs);
            }
        }

        part[^1].Order.Link.Flush();
    }

    private void Answer(PendingOrder order, Ending ending, ManualResolution? byHand)
    {
        if (!orders.Remove(order))
        {
            return;
        }

        try
        {
            if (byHand is not null && byHand.Commits == order.Commits)
            {
                parts.Registry.Forget(name, order.Branch); // it was what the manager orders: no damage
            }
        }
        catch (IOException e)
        {
            _refusals.Say(e.Message); // the note stays, and the manager is answered all the same
        }

        if (!order.Link.IsLost)
        {
            string text = ending.Outcome == (order.Commits ? DoneOutcome.Committed : DoneOutcome.RolledBack)
                ? ending.Text
                : ending.Text + DamageOrigins.Of(parts.Self.Log, order.Branch.Action);
            order.Link.Send(new Done(name, order.Branch.Action, order.Branch.Id, ending.Outcome, text));
        }
    }
}
