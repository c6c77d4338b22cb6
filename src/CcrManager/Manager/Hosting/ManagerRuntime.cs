using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Health;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Operator;
using Ccr.CcrManager.Replicas;
using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager;

/// <summary>One running manager: makes its parts, starts them in the one right order, and stops them.</summary>
internal sealed partial class ManagerRuntime : IAsyncDisposable
{
    private const int TickMs = 200;

    private readonly CcrManagerOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly NodeLayout _layout;
    private readonly ILogHome _home;
    private readonly Func<SlotReason?>? _whyRefused;
    private readonly IAtomicActionLog _log;
    private readonly ManagerFailure _failure;
    private readonly TraceStore _trace;
    private readonly LaneSet _lanes;
    private readonly CommunicationCoordinator _communication;
    private readonly HeldActions _held;
    private readonly StartupPeers _first;
    private readonly TaskCompletionSource _maySpeak = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly LaneLogProxy _logSlot = new();
    private LogFeed? _feed;
    private readonly TaskCompletionSource _recovered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly bool _isDeferred;
    private ITimer? _ticker;
    private bool _wasFull;
    private volatile bool _stopping;
    private int _disposed;

    private ManagerRuntime(
        CcrManagerOptions options, ManagerParts parts, TimeProvider time, ILogger logger, Action<string, int> end)
    {
        _options = options;
        _time = time;
        _logger = logger;
        CheckpointNotice.Give();
        _layout = new NodeLayout(options.Data);
        (_home, _whyRefused) = (parts.StateOf(_layout), parts.WhyRefused);
        if (_home.HasLocalLog)
        {
            _layout.Prepare();
        }

        _held = HeldActions.Load(_home);
        PeerFile file = new(_home);
        IReadOnlyList<Announcement> saved = file.Load();
        Failpoints failpoints = Failpoints.FromEnvironment();
        _failure = new ManagerFailure(_held, end, logger);
        _log = parts.OpenLog(options, _layout, logger);
        Self = _log.Self;
        Health = new HealthMonitor(NewFindings, time);

        _trace = new TraceStore(
            options.Trace ? _layout.TraceDirectory : null, Self.Node, options.TraceLimitBytes, logger);
        LaneRouterProxy world = new();
        LaneContext around = new(_logSlot, world, _trace, time, failpoints, _failure);
        int lanes = options.Lanes == 0
            ? Math.Min(Environment.ProcessorCount, CcrManagerOptionsValidator.LanesMax)
            : options.Lanes;
        PeerStore book = new(new PeerTable(Self.Node, saved), file, logger);
        _first = _home.IsSupervised
            ? StartupPeers.Of(Self, [], [])
            : StartupPeers.Of(Self, saved, options.PeerAddresses().Keys.Except(book.Retired));
        _isDeferred = !_first.Heard.IsCompleted;
        _lanes = new LaneSet(lanes, i => new LaneHost(i, MakeCore(parts, options, i, lanes), around))
        {
            Recovered = _recovered.Task,
        };
        _failure.Lanes = _lanes;

        ManagerState state = new(_home, _layout, _log, book, _first, _held, _trace);
        _communication = new CommunicationCoordinator(options, state, _lanes, _failure, LogCounters, time, logger);
        world.World = _communication.Router;
        _drain = new Drain(_communication.Sessions, UpdateAdmission, time, logger);
    }

    /// <summary>Who this manager is.</summary>
    public ManagerIdentity Self { get; }

    /// <summary>Where peers reach it, "HOST:PORT".</summary>
    public string Address => Links.Address;

    /// <summary>Where Clients and Servers reach it.</summary>
    public string Socket => _layout.ManagerSocket;

    /// <summary>Why it cannot go on, or null.</summary>
    public string? Failure => _failure.Reason;

    /// <summary>
    /// True when every node that this manager knows was linked with it since its start. Replicas do not count for a
    /// slot of a shared store: they ask for an owner when they need one.
    /// </summary>
    public bool HasMetAllPeers => Links.Book.Known.All(known =>
        Links.HasMet(known.Identity.Node) || (_home.IsSupervised && ReplicaLinks.IsReplica(known.Identity)));

    /// <summary>Who answers what is asked about this node's databases; null: nobody does.</summary>
    public IDatabaseDesk? Databases
    {
        get => _communication.Handlers.Databases;
        set => _communication.Handlers.Databases = value;
    }

    /// <summary>The identifiers that it has given out.</summary>
    public ActionNumbers Numbers => _communication.Handlers.Numbers;

    /// <summary>The lanes, for tests.</summary>
    internal LaneSet Lanes => _lanes;

    /// <summary>The connections to peer managers.</summary>
    internal LinkTable Links => _communication.Links;

    /// <summary>Opens the log, recovers, and listens.</summary>
    /// <exception cref="IOException">Something cannot be opened; the message says what to do.</exception>
    /// <exception cref="LogFailedException">The log cannot be trusted; the message says what to do.</exception>
    public static async Task<ManagerRuntime> StartAsync(
        CcrManagerOptions options, ManagerParts parts, TimeProvider time, ILogger logger, Action<string, int> end,
        bool clientsWait = false)
    {
        ManagerRuntime runtime = new(options, parts, time, logger, end);
        try
        {
            if (clientsWait)
            {
                runtime._communication.SessionReceiver.KeepClientsWaiting();
            }

            runtime.Begin();
            await runtime.HearFirstAsync().ConfigureAwait(false);
            return runtime;
        }
        catch
        {
            await runtime.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Clients are welcome from now on, where they had to wait.</summary>
    public void LetClientsIn() => _communication.SessionReceiver.LetClientsIn();

    /// <inheritdoc cref="SessionHandshake.DismissClients"/>
    public void DismissClients(Refusal why) => _communication.SessionReceiver.DismissClients(why);

    /// <summary>
    /// Stops cleanly: admits nothing, waits for the actions that are under way for a limited time, then closes all.
    /// </summary>
    public async Task StopAsync(CancellationToken hurry)
    {
        if (_stopping || Failure is not null)
        {
            return;
        }

        _stopping = true;
        UpdateAdmission();
        long since = _time.GetTimestamp();
        int unfinished = await UnfinishedAsync().ConfigureAwait(false);
        bool quiet = false;
        while (!quiet && !hurry.IsCancellationRequested
            && _time.GetElapsedTime(since).TotalMilliseconds < _options.StopTimeoutMs)
        {
            // Counted twice: the last answers leave only at the end of the turn in which their action ended.
            quiet = unfinished == 0;
            await Task.Delay(TimeSpan.FromMilliseconds(20), _time, CancellationToken.None).ConfigureAwait(false);
            unfinished = await UnfinishedAsync().ConfigureAwait(false);
            quiet &= unfinished == 0;
        }

        await StopReport.LogAsync(_logger, Self.Node.Value, unfinished, _lanes).ConfigureAwait(false);
    }

    /// <summary>Closes everything, the log last.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        _stopping = true;
        _lanes.Silence();
        Health.Stop();
        _disk?.Dispose();
        if (_ticker is not null)
        {
            await _ticker.DisposeAsync().ConfigureAwait(false);
        }

        await _communication.DisposeAsync().ConfigureAwait(false);
        _lanes.Dispose();
        if (_feed is not null)
        {
            _feed.Dispose();
        }
        else
        {
            _log.Dispose();
        }

        _trace.Dispose();
    }

    /// <summary>The records of the log are the lanes' first input: nothing may come in before them.</summary>
    private void Begin()
    {
        IReadOnlyList<LogContent> live = _log.Recovered;
        ManagerLog.Recovered(_logger, live.Count, _held.All.Count);
        RecoveredRecords.Deal(_lanes, Self, live, _held.All);
        _feed = new LogFeed(_log, _lanes, _failure) { LanesMayWrite = _home.HasLocalLog };
        _logSlot.Log = _feed;
        _home.OnLost(_failure.SlotLost);
        StartHealth();

        bool hasPort = _communication.Listen();
        TimeSpan tick = TimeSpan.FromMilliseconds(TickMs);
        _ticker = _time.CreateTimer(_ => Tick(), null, TimeSpan.Zero, tick);
        ManagerLog.Started(
            _logger, Self.ToString(), hasPort ? Address : "no port", _home.HasSocket ? Socket : "no socket",
            _lanes.Count);
    }

    /// <summary>
    /// The lanes speak only when those who may have met this node were heard, as far as they can be reached.
    /// </summary>
    private async Task HearFirstAsync()
    {
        try
        {
            await _first.Heard.WaitAsync(ManagerLimits.FirstWordsMax, _time).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            ManagerLog.NotAllHeard(_logger, string.Join(", ", _first.Awaited));
        }

        if (Failure is { } reason)
        {
            throw new LogFailedException(reason);
        }

        _maySpeak.SetResult();
        if (_isDeferred)
        {
            _lanes.PostAll(new LogForced(0)); // nothing is forced yet: it only wakes them
        }

        _recovered.SetResult();
    }

    private ILaneCore MakeCore(ManagerParts parts, CcrManagerOptions options, int lane, int lanes)
    {
        ILaneCore core = parts.MakeCore(options, lane, lanes, _time);
        core.OnEnded(action => _communication.Completions.Ended(action));
        core.OnRolledBack((action, why) => _communication.Rollbacks.Add(action, why));
        return _isDeferred ? new DeferredCore(core, _maySpeak.Task) : core;
    }

    private void Tick()
    {
        if (_stopping)
        {
            return;
        }

        _communication.Tick();
        if (_whyRefused is not null)
        {
            UpdateAdmission();
        }

        if (_feed!.IsFull != _wasFull)
        {
            _wasFull = !_wasFull;
            TellLogFull();
        }
    }

    private void TellLogFull()
    {
        if (_wasFull)
        {
            ManagerLog.LogFull(_logger);
        }
        else
        {
            ManagerLog.LogHasRoom(_logger);
        }

        UpdateAdmission();
    }

    private IEnumerable<Counter> LogCounters() =>
    [
        new Counter("deviceFlushes", _feed?.Forces ?? 0), new Counter("logFull", _wasFull ? 1 : 0),
        new Counter("octetsToPeers", Links.OctetsSent), new Counter("draining", _drain.IsOn ? 1 : 0),
    ];

    /// <summary>How many actions, branches, damages and actions set aside there are, and answers under way.</summary>
    public Task<int> LiveAsync() =>
        CountAsync((lane, core) => core.Live + core.Describe(null, held: true).Count + lane.WaitingForLog);

    /// <summary>How many actions and branches a stop waits for, and answers under way.</summary>
    public Task<int> UnfinishedAsync() => CountAsync((lane, core) => core.Unfinished + lane.WaitingForLog);

    private Task<int> CountAsync(Func<LaneHost, ILaneCore, int> count)
    {
        TaskCompletionSource<int> counted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        LaneQuery.Ask(_lanes, count, counts => counted.TrySetResult(counts.Sum()));
        return counted.Task;
    }
}
