using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Common.Time;

namespace Ccr.CcrManager;

/// <summary>
/// Does the I/O for a <see cref="SlotOwner"/>: it claims a slot, runs its manager, and closes that manager after a
/// fence. While it has a manager, it also takes over abandoned slots. Replicas, cluster nodes and directories all use
/// it.
/// </summary>
internal sealed class SlotRunner(TimeProvider time) : IAsyncDisposable
{
    /// <summary>How long a new transaction waits for a store that is silent, and for a new slot.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(4), SlotTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(10);

    private readonly SlotOwner _owner = new(time);
    private readonly Lock _lock = new();
    private readonly AsyncSignal _fenced = new();
    private readonly CancellationTokenSource _stopping = new();
    private volatile CancellationTokenSource _outage = new();
    private TaskCompletionSource? _started;
    private Task _running = Task.CompletedTask, _checking = Task.CompletedTask;
    private volatile SlotManager? _own;
    private volatile Adoption? _adoption;

    /// <summary>The store, or null until the start. It is disposed of with this object.</summary>
    public ISlotStore? Store { get; private set; }

    /// <summary>
    /// The manager of the process's own slot. A new one follows each fence, and the value is null in between.
    /// </summary>
    public SlotManager? Own => _own;

    public Adoption? Adoption => _adoption;

    /// <summary>What the program adds to the report of its manager.</summary>
    public IHealthSource? ProgramHealth { get; set; }

    /// <summary>How long commits wait for a store that is down. Negative: without a limit.</summary>
    public TimeSpan OutageLimit { get; init; } = Timeout.InfiniteTimeSpan;

    /// <inheritdoc cref="Client.IManagerHost.Outage"/>
    public CancellationToken Outage => _outage.Token;

    public T Ask<T>(Func<SlotOwner, T> query)
    {
        lock (_lock)
        {
            return query(_owner);
        }
    }

    public void Tell(Action<SlotOwner> input)
    {
        lock (_lock)
        {
            input(_owner);
            _ = _owner.HasStarted ? _started?.TrySetResult() : null;
        }
    }

    /// <summary>Returns when the first manager has recovered, or the policy lets the program run without it.</summary>
    public async Task StartAsync(ISlotStore store, SlotPlan plan, CancellationToken cancel)
    {
        Store = store;
        Tell(owner => owner.Chosen(store.Info, plan.Policy));
        _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (store.Heartbeat is { } heartbeat)
        {
            heartbeat.Changed = () => Tell(Observe);
            await heartbeat.First.WaitAsync(cancel).ConfigureAwait(false);
            Tell(Observe);
        }

        _running = Task.Run(() => RunAsync(store, plan), CancellationToken.None);
        try
        {
            await _started.Task.WaitAsync(cancel).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            await StopClaimingAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc cref="Client.IManagerHost.PrepareAsync"/>
    public ValueTask PrepareAsync(bool isNeeded, CancellationToken cancellation)
    {
        lock (_lock)
        {
            if (Store?.Heartbeat is { } heartbeat && _owner.NeedsCheck(isNeeded)
                && (_checking.IsCompleted || (isNeeded && heartbeat.Status.IsMissing)))
            {
                _checking = WaitForSlotAsync(heartbeat.CheckAsync(isNeeded));
            }

            if (isNeeded)
            {
                _owner.Used();
            }

            return _checking.IsCompleted ? default : new ValueTask(_checking.WaitAsync(cancellation));
        }
    }

    /// <summary>Stops claiming slots. The managers keep running.</summary>
    public async Task StopClaimingAsync()
    {
        Tell(static owner => owner.Stop());
        Store?.Heartbeat?.BeginClose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Stops all managers cleanly, and releases their slots.</summary>
    public async Task StopAsync(CancellationToken forceStop)
    {
        await StopClaimingAsync().ConfigureAwait(false);
        await Task.WhenAll(
            _adoption?.StopAsync(forceStop) ?? Task.CompletedTask, _own?.GiveUpAsync(forceStop) ?? Task.CompletedTask)
            .ConfigureAwait(false);
        _own = null;
    }

    /// <summary>Ends all managers as if the process had died.</summary>
    public async ValueTask DisposeAsync()
    {
        await StopClaimingAsync().ConfigureAwait(false);
        await CloseAsync().ConfigureAwait(false);
        await (Store?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    private async Task RunAsync(ISlotStore store, SlotPlan plan)
    {
        while (Ask(static owner => owner.NextClaim) is { } pause)
        {
            await Task.Delay(pause, time, _stopping.Token).ConfigureAwait(false);
            Tell(static owner => owner.ClaimBegun());
            _fenced.Reset();
            if (await TryStartAsync(store, plan).ConfigureAwait(false))
            {
                await _fenced.Signaled.WaitAsync(_stopping.Token).ConfigureAwait(false);
                await CloseAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            Tell(static owner => owner.Released());
        }
    }

    private async Task<bool> TryStartAsync(ISlotStore store, SlotPlan plan)
    {
        try
        {
            SlotManager own = await ClaimAsync(store, plan).ConfigureAwait(false);
            Adoption adoption = plan.AdoptionOf(store, () => own.Runtime.Failure is null);
            own.Runtime.Health.Add(new AdoptionHealth(adoption));
            own.Runtime.Health.Add(store as IHealthSource);
            own.Runtime.Health.Add(ProgramHealth);
            (_own, _adoption) = (own, adoption);
            await (plan.Recover is null ? Task.CompletedTask : adoption.LookAsync()).ConfigureAwait(false);
            adoption.Start();
            await (plan.Recover?.Invoke(own, _stopping.Token) ?? Task.CompletedTask).ConfigureAwait(false);
            Tell(owner => owner.Started(own.Runtime.Self));
            return true;
        }
        catch (Exception e)
        {
            await CloseAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            bool isTransient = _fenced.Signaled.IsCompleted || plan.IsTransient(e);
            (bool failsStart, bool isNews) = Ask(owner => owner.ClaimFailed(e.Message, isTransient));
            (isNews ? plan.LogFailedClaim : null)?.Invoke(e);
            _ = failsStart && _started!.TrySetException(e);
            return false;
        }
    }

    private async Task<SlotManager> ClaimAsync(ISlotStore store, SlotPlan plan)
    {
        for (List<string> unusable = []; ;)
        {
            ISlot slot = await store.ClaimAsync(unusable, Random.Shared, _stopping.Token).ConfigureAwait(false);
            bool hasUncheckedLog = slot.HasUncheckedLog;
            try
            {
                if (slot.Log is { } log)
                {
                    Tell(owner => owner.Claimed(log.Self, log.Commits));
                }

                // Signals a fence that comes before the manager has started.
                slot.PartsOf(ManagerParts.Real).StateOf(slot.Layout).OnLost(_ => _fenced.Set());
                ManagerStart start = plan.StartOf(slot, false);
                return await plan.StartAsync(
                    slot, start with { End = (reason, code) => Ended(start, reason, code) }, _stopping.Token)
                    .ConfigureAwait(false);
            }
            catch (LogFailedException refused) when (hasUncheckedLog)
            {
                // A log that is damaged, or a copy, must not keep every process of the application from starting.
                slot.Dispose();
                unusable.Add(slot.Node);
                ManagerLog.SlotPassedOver(plan.Logger, slot.Node, refused.Message);
                Tell(owner => owner.Chosen(store.Info, plan.Policy));
            }
            catch
            {
                slot.Dispose();
                throw;
            }
        }
    }

    private void Ended(ManagerStart start, string reason, int exitCode)
    {
        if (Ask(owner => owner.ManagerEnded(reason, hasLostLog: exitCode == ManagerFailure.LogExitCode)))
        {
            start.End(reason, exitCode);
            return;
        }

        _fenced.Set();
    }

    private Task CloseAsync() => Task.WhenAll(
        Interlocked.Exchange(ref _adoption, null)?.DisposeAsync().AsTask() ?? Task.CompletedTask,
        Interlocked.Exchange(ref _own, null)?.DisposeAsync().AsTask() ?? Task.CompletedTask);

    /// <summary>
    /// Passes the store's status to the owner, and updates the outage token. A cancelled token source is not disposed
    /// of, because commits may still hold its token.
    /// </summary>
    private void Observe(SlotOwner owner)
    {
        owner.Observed(Store!.Heartbeat!.Status);
        if (OutageLimit >= TimeSpan.Zero && owner.IsDownFor(OutageLimit))
        {
            _ = _outage.CancelAsync();
        }
        else if (_outage.IsCancellationRequested)
        {
            _outage = new CancellationTokenSource();
        }
    }

    private async Task WaitForSlotAsync(Task check)
    {
        long since = time.GetTimestamp();
        do
        {
            await check.WaitAsync(PollPause, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!check.IsCompleted && time.GetElapsedTime(since) < CheckTimeout && !Ask(owner => owner.HasLostStore));

        await Poll.UntilAsync(
            () => !Ask(owner => owner.IsSlotExpected(check.IsCompleted)), SlotTimeout, PollPause, time,
            CancellationToken.None).ConfigureAwait(false);
    }
}
