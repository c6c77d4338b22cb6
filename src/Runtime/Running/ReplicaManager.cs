using System.Diagnostics;
using System.Net.Sockets;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Hosting;

namespace Ccr;

/// <summary>
/// The manager of a program that keeps its log in a shared store. Whenever it has lost its slot, it starts
/// another <see cref="OwnManager"/> at the same socket. While the store is down it has none.
/// </summary>
internal sealed class ReplicaManager : IAsyncDisposable
{
    private const int AttemptsAtStart = 3;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(10);

    /// <summary>Nothing is dropped and created again in less time, so a busy program never asks first.</summary>
    private static readonly TimeSpan Idle = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan AsksFirstFor = TimeSpan.FromMinutes(10);

    /// <summary>How long a new transaction waits for a store that is silent, and for a new slot.</summary>
    private static readonly TimeSpan LookTimeout = TimeSpan.FromSeconds(4), SlotTimeout = TimeSpan.FromSeconds(30);

    private readonly CcrSetup _setup;
    private readonly EmbeddedCcrManagerOptions _options;
    private readonly IReplicaStore _store;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _firstAttempt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile OwnManager? _current;
    private volatile string _whyNone = "It is being taken.";
    private Task _running = Task.CompletedTask;
    private volatile Task _looking = Task.CompletedTask;
    private volatile CancellationTokenSource _outage = new();
    private volatile int _failures;
    private volatile bool _wasMissing;
    private long _usedAt, _takenAt;

    public ReplicaManager(CcrSetup setup, EmbeddedCcrManagerOptions options, string database, IReplicaStore store)
    {
        (_setup, _options, Database, _store) = (setup, options, database, store);
        store.AfterEachBeat(WatchOutage);
    }

    public string Database { get; }

    /// <summary>Null in a cluster.</summary>
    public Heartbeat? Heartbeat => (_store.Slots as SqlSlotStore)?.Heartbeat;

    /// <summary>Null while this process has no slot.</summary>
    public OwnManager? Current => _current;

    /// <inheritdoc cref="IManagerHost.Outage"/>
    public CancellationToken Outage => _outage.Token;

    public string? WhyUnavailable =>
        _store.IsDown && _store.WhyDown is { } why ? why
        : _current is { Failure: null } ? null
        : $"This process has no slot in the log store of {_store.Place} at the moment. {_whyNone}";

    /// <summary>The same, from the first heartbeat that has failed.</summary>
    public string? WhyDown => _store.WhyDown ?? WhyUnavailable;

    public Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action) => _store.OutcomeOf(manager, action);

    /// <inheritdoc cref="IManagerHost.Ended"/>
    public void Ended() => Volatile.Write(ref _usedAt, Stopwatch.GetTimestamp());

    /// <summary>
    /// Tests and installers drop or empty their database, and begin a transaction before the next heartbeat. It would
    /// end in doubt. So for some minutes after a slot was taken, the store is asked first after each pause.
    /// </summary>
    /// <inheritdoc cref="IManagerHost.PrepareAsync"/>
    public ValueTask PrepareAsync(bool isNeeded, CancellationToken cancellation)
    {
        long now = Stopwatch.GetTimestamp();
        bool mayBeGone = _store.MayBeDropped && Stopwatch.GetElapsedTime(Volatile.Read(ref _usedAt), now) > Idle
            && Stopwatch.GetElapsedTime(Volatile.Read(ref _takenAt), now) < AsksFirstFor;

        // A store that has never answered may only be slow.
        bool looks = _store.Failure is not null
            ? _wasMissing || _store.IsMissing || (isNeeded && Volatile.Read(ref _takenAt) == 0)
            : mayBeGone || _store.IsDown || _current is not { Failure: null };
        Task looking = _looking;
        if (looks && (looking.IsCompleted || (isNeeded && _store.IsMissing)))
        {
            looking = _looking = LookAsync(isNeeded);
        }

        if (isNeeded)
        {
            Volatile.Write(ref _usedAt, now);
        }

        return looking.IsCompleted ? default : new ValueTask(looking.WaitAsync(cancellation));
    }

    /// <inheritdoc cref="XaDatabase.WhyFenced"/>
    public string? WhyFenced(ManagerIdentity manager) =>
        _store.IsDown || _store.IsUnsure
        || _current is not { Failure: null } current || current.Identity != manager
            ? "This process was paused or cut off from the log store, so another replica may have taken over. The "
                + "transaction is rolled back: try it again."
            : null;

    /// <summary>A database could decide without the manager, but nobody would look after the branches.</summary>
    public void BeforeUse(XaDatabase database)
    {
        if (_store is { IsDown: true, Failure: null })
        {
            // This process may only have been paused, as by a debugger. The next heartbeat shows that.
            Blocking.Run(PrepareAsync(isNeeded: true, CancellationToken.None).AsTask());
        }

        string? why = WhyUnavailable;
        if (why is not null || _current is not { } manager)
        {
            throw new CcrManagerLostException(why ?? _whyNone);
        }

        try
        {
            _store.MarkUsed();
            if (manager.IsUnused(database))
            {
                // The first use is written to the store, which can go down just now.
                Blocking.Run(Task.Factory.StartNew(
                    () => manager.BeforeUse(database), CancellationToken.None, TaskCreationOptions.LongRunning,
                    TaskScheduler.Default).WaitAsync(Outage));
            }
            else
            {
                manager.BeforeUse(database);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            throw new CcrManagerLostException(WhyUnavailable ?? e.Message, e);
        }
    }

    /// <summary>Returns when the first manager has recovered, or the store is found to be down.</summary>
    /// <exception cref="IOException">The store's tables may not be used.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        await _store.First.WaitAsync(cancellation).ConfigureAwait(false);
        _running = Task.Run(RunAsync, CancellationToken.None);
        while (!_firstAttempt.Task.IsCompleted && _store.Failure is null)
        {
            await Task.WhenAny(_firstAttempt.Task, Task.Delay(RetryPause, cancellation)).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }

        if (_store.Denial is { } denial)
        {
            throw new IOException($"The log cannot be kept in {_store.Place}. {denial}");
        }

        await (_firstAttempt.Task.IsFaulted ? _firstAttempt.Task : Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Finishes what the program has left to the manager, and releases its slots.</summary>
    public async Task StopAsync(CancellationToken hurry)
    {
        _store.BeginClose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        try
        {
            await (_current?.StopAsync(hurry) ?? Task.CompletedTask).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            HostingLog.LeftBehind(_setup.Logger, e.Message); // the slot is not marked as free
        }
    }

    /// <summary><see cref="StopAsync"/> has to come first.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_current is { } manager)
        {
            await manager.DisposeAsync().ConfigureAwait(false);
        }

        await _store.DisposeAsync().ConfigureAwait(false);
        _outage.Dispose();
        _stopping.Dispose();
    }

    /// <summary>Asks the store, and waits for the next manager if the slot is gone.</summary>
    private async Task LookAsync(bool isNeeded)
    {
        Task look = _store.LookAsync(isNeeded);
        await look.WaitAsync(LookTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        for (long since = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(since) < SlotTimeout;)
        {
            bool isComing = look.IsCompleted
                ? _store.Failure is null && _current is not { Failure: null } && _failures < AttemptsAtStart
                : _store.IsUnsure;
            if (!isComing || _stopping.IsCancellationRequested)
            {
                return;
            }

            await Task.Delay(PollPause, CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>A cancelled source is not disposed of: commits may still hold its token.</summary>
    private void WatchOutage()
    {
        int timeoutMs = _setup.Settings.RecoveryTimeoutMs;

        // A connection that waits for a slow DROP DATABASE times out, and that is no outage.
        _wasMissing = _store.Failure is not null && (_wasMissing || _store.IsMissing);
        if (_store.Failure is null)
        {
            _outage = _outage.IsCancellationRequested ? new CancellationTokenSource() : _outage;
        }
        else if (timeoutMs >= 0
            && _store.Silence > Heartbeat.DownAfter + TimeSpan.FromMilliseconds(timeoutMs))
        {
            _ = _outage.CancelAsync();
        }
    }

    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            ManagerEnd end = new();
            OwnManager manager = new(_setup, end, _options, _store.Slots);
            Task pause = Task.Delay(RetryPause, _stopping.Token);
            try
            {
                await manager.StartAsync(_stopping.Token).ConfigureAwait(false);
                await manager.EndStartAsync(_stopping.Token).ConfigureAwait(false);
                Volatile.Write(ref _takenAt, Stopwatch.GetTimestamp());
                (_current, _failures) = (manager, 0);
                _firstAttempt.TrySetResult();
                await end.Task.WaitAsync(_stopping.Token).ConfigureAwait(false);
                _whyNone = manager.Failure ?? _whyNone;
            }
            catch (OperationCanceledException) when (_current == manager)
            {
                return; // it is stopped in order
            }
            catch (Exception e)
            {
                Failed(e);
            }

            _current = null;
            await manager.DisposeAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await pause.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Failed(Exception failure)
    {
        bool isPassing = failure is IOException or LogFailedException or CcrException or OperationCanceledException;
        bool cannotListen = failure.InnerException is SocketException
        {
            SocketErrorCode: SocketError.AddressAlreadyInUse or SocketError.AddressNotAvailable,
        };
        if (!isPassing || (cannotListen && _store.Failure is null))
        {
            _firstAttempt.TrySetException(failure);
        }
        else if (_store.Failure is null && ++_failures == AttemptsAtStart)
        {
            _firstAttempt.TrySetResult();
        }

        if (failure.Message != _whyNone && _store.Failure is null && !_stopping.IsCancellationRequested)
        {
            HostingLog.NoSlot(_setup.Logger, failure.Message);
        }

        _whyNone = failure.Message;
    }

    /// <summary>A manager that cannot go on asks its host to stop. Here only that manager ends.</summary>
    private sealed class ManagerEnd()
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), IHostApplicationLifetime
    {
        public CancellationToken ApplicationStarted => default;

        public CancellationToken ApplicationStopping => default;

        public CancellationToken ApplicationStopped => default;

        public void StopApplication() => TrySetResult();
    }
}
