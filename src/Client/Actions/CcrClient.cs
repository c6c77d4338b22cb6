using System.Collections.Concurrent;
using Ccr.Client.Waits;
using Ccr.Client.Watching;
using Ccr.Common.Utilities;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Client;

/// <summary>
/// A connection to the transaction manager of this node. It begins transactions, and carries any number of them
/// concurrently. If the connection is lost, the next call reconnects.
/// </summary>
public sealed partial class CcrClient : IAsyncDisposable, ISessionEvents
{
    private readonly string _managerSocket;
    private readonly CcrClientOptions _options;
    private readonly ConcurrentDictionary<AtomicActionId, AtomicAction> _actions = new();
    private readonly AcknowledgeQueue _acknowledge;
    private readonly CancellationTokenSource _disposing = new();
    private readonly Lock _lock = new();
    private readonly LeasePool _leases;
    private Task<ManagerSession>? _session;
    private Task? _ended;

    private CcrClient(string managerSocket, CcrClientOptions options)
    {
        _managerSocket = managerSocket;
        _options = options;
        Lines = new LineLog(new DelegateLogger(options.Log, options.LoggerFactory?.CreateLogger("Ccr.Client")));
        _acknowledge = new AcknowledgeQueue(options.AcknowledgeDelay, options.Time, CurrentSession);
        _leases = new LeasePool(SessionAsync);
        Proven = new ProvenDatabases(options.Time);
        Questions = new ManagerQueries(() => Host?.Socket ?? managerSocket, options.Time);
    }

    /// <summary>The identity of the manager at the last connection.</summary>
    public ManagerIdentity? Manager { get; private set; }

    internal string Application => _options.Application ?? _options.Program;

    /// <summary>This node's certificates. Resource libraries use them to connect to other nodes.</summary>
    internal TlsFolder Tls => new NodeLayout(Path.GetDirectoryName(Path.GetFullPath(_managerSocket))!).Tls;

    /// <summary>Connects to a manager.</summary>
    /// <param name="managerSocket">The path of its Unix socket (<see cref="NodeLayout.ManagerSocket"/>).</param>
    /// <param name="options">Timeouts, retries and logging.</param>
    /// <param name="cancellation">Cancels the attempts.</param>
    /// <exception cref="CcrManagerLostException">The manager is unreachable.</exception>
    /// <exception cref="CcrRefusedException">The manager rejected this client.</exception>
    public static async Task<CcrClient> ConnectAsync(
        string managerSocket, CcrClientOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(managerSocket);
        options ??= new CcrClientOptions();
        _ = TimeLimit.Checked(options.OutcomePatience, nameof(options.OutcomePatience)); // not when an outcome is lost
        _ = TimeLimit.Checked(options.AcknowledgeDelay, nameof(options.AcknowledgeDelay));
        CcrClient client = new(managerSocket, options);
        try
        {
            await client.SessionAsync(cancellation).ConfigureAwait(false);
            return client;
        }
        catch (Exception)
        {
            await client.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>A Client of a manager that may not run yet. It connects when it is first used.</summary>
    internal static CcrClient Of(IManagerHost host, string managerSocket, CcrClientOptions options) =>
        new(managerSocket, options) { Host = host };

    /// <summary>Begins a transaction with a branch at each of these Servers, on any node.</summary>
    /// <param name="servers">The Servers' names.</param>
    /// <param name="timeout">
    /// The transaction is rolled back if it has not committed by then. Null uses the manager's default.
    /// <see cref="TimeSpan.Zero"/> and <see cref="Timeout.InfiniteTimeSpan"/> use the maximum, 24 days.
    /// </param>
    /// <param name="cancellation">Cancels the wait. A transaction that begins nevertheless is rolled back.</param>
    /// <exception cref="CcrRefusedException">
    /// A Server could not begin its branch, or a name or the list exceeds a limit. No transaction was begun.
    /// </exception>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. No transaction was begun.</exception>
    public Task<AtomicAction> TransOpenAsync(
        IReadOnlyList<string> servers, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        EscapedWrites.Watch(OpenAtServersAsync(servers, timeout, cancellation)).AsTask();

    private async ValueTask<AtomicAction> OpenAtServersAsync(
        IReadOnlyList<string> servers, TimeSpan? timeout, CancellationToken cancellation)
    {
        timeout = TimeLimit.OfAction(timeout, nameof(timeout));
        await PrepareHostAsync(cancellation).ConfigureAwait(false);
        ManagerSession session = await SessionAsync(cancellation).ConfigureAwait(false);
        int timeoutMs = timeout is { } t ? (int)Math.Clamp(t.TotalMilliseconds, 1, int.MaxValue) : 0;
        try
        {
            // The response repeats a Server's addresses for each mention of its name.
            TransOpen message = new(session.NextReference(), servers, timeoutMs);
            if (message.Servers.Count > Limits.BranchesPerActionMax)
            {
                message = message.Checked() with { Servers = [.. message.Servers.Distinct()] };
            }

            SessionMessage answer = await RequestAsync(session, message, cancellation).ConfigureAwait(false);
            TransOpenAck ack = answer as TransOpenAck ?? throw Unexpected(session, answer);
            return await OpenedAsync(ack).ConfigureAwait(false);
        }
        catch (CcrRefusedException e)
            when (e.Refusal.Code is not (RefusalCode.RetryLater or RefusalCode.Stopping or RefusalCode.LogFull))
        {
            Journal?.Begin(null).End(CcrOutcome.RolledBack(e.Refusal));
            throw;
        }
        catch (SessionLostException e)
        {
            throw new CcrManagerLostException(
                "The connection to the manager was lost while a transaction was being begun: none was begun. "
                + $"{e.Message}",
                e);
        }
    }

    /// <summary>
    /// Begins a transaction without branches. Databases and Servers can join it later. It usually needs no round trip,
    /// because transaction IDs are leased in blocks.
    /// </summary>
    /// <param name="timeout">
    /// The transaction is rolled back if it has not committed this long after its first branch was prepared. The
    /// special values are those of <see cref="TransOpenAsync"/>.
    /// </param>
    /// <param name="cancellation">Cancels the wait for the manager.</param>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. No transaction was begun.</exception>
    internal ValueTask<AtomicAction> OpenAsync(TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        EscapedWrites.Watch(BeginAsync(timeout, isAssisted: false, cancellation));

    /// <summary>The names that stock drivers give have no standalone form, so their actions need a manager.</summary>
    internal async ValueTask<AtomicAction> BeginAsync(
        TimeSpan? timeout, bool isAssisted, CancellationToken cancellation)
    {
        timeout = TimeLimit.OfAction(timeout, nameof(timeout));
        ObjectDisposedException.ThrowIf(_disposing.IsCancellationRequested, this);
        string? down = Host is null ? null : await Host.PrepareTransactionAsync(cancellation).ConfigureAwait(false);
        AtomicAction action;
        if (down is null || isAssisted || (CurrentSession() is { } session && _leases.IsDrained(session)))
        {
            (LeaseBlock lease, AtomicActionId id) = await _leases.NextAsync(cancellation).ConfigureAwait(false);
            action = new(this, lease.Session, id, lease, timeout);
        }
        else
        {
            IStandaloneIdentity standalone = Host!.Standalone();
            action = new(this, ManagerSession.Absent(standalone.Identity, down), standalone.Begin());
            action.AtManager.Standalone = standalone;
        }

        action.AtManager.WhyNoLog = down;
        action.State.Telemetry = ActionTelemetry.Begin(action.Id);
        action.State.Watch = Journal?.Begin(action.Id);
        return action;
    }

    /// <summary>
    /// Begins a transaction. Commit it with <see cref="AtomicAction.CommitAsync"/>. If it is disposed of before that,
    /// it is rolled back.
    /// </summary>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. No transaction was begun.</exception>
    public ValueTask<AtomicAction> BeginAsync(CancellationToken cancellationToken = default) =>
        OpenAsync(null, cancellationToken);

    /// <summary>
    /// Begins a transaction that is rolled back if it has not committed within the timeout, counted from its first
    /// prepared branch. The special values are those of <see cref="TransOpenAsync"/>.
    /// </summary>
    /// <exception cref="CcrManagerLostException">The manager is unreachable. No transaction was begun.</exception>
    public ValueTask<AtomicAction> BeginAsync(TimeSpan timeout, CancellationToken cancellationToken = default) =>
        OpenAsync(timeout, cancellationToken);

    /// <summary>Registers a database durably with the manager, so that the manager can recover its branches.</summary>
    /// <param name="database">Its name, connection string and driver.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Warnings about its configuration, or an empty string.</returns>
    /// <exception cref="CcrRefusedException">The database cannot be used. The message says why.</exception>
    public async Task<string> RegisterDatabaseAsync(
        CcrDatabase database, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        if (Host?.WhyUnavailable is not null)
        {
            await PrepareHostAsync(cancellation).ConfigureAwait(false);
        }

        ManagerSession session = await SessionAsync(cancellation).ConfigureAwait(false);
        RegisterDatabase message = new(
            session.NextReference(), database.Name, database.Kind, database.Connection, database.Driver, database.Path);
        try
        {
            SessionMessage answer = await RequestAsync(session, message, cancellation).ConfigureAwait(false);
            return (answer as Accomplished ?? throw Unexpected(session, answer)).Text;
        }
        catch (SessionLostException e)
        {
            throw new CcrManagerLostException($"The connection to the manager was lost. {e.Message}", e);
        }
    }

    /// <summary>
    /// Queries the outcome of a transaction. The result is <c>Outcome.Forgotten</c> if the manager has no
    /// record, and a database may have committed it in one phase. Only that database knows the outcome then.
    /// </summary>
    /// <exception cref="CcrRefusedException">
    /// With the code UnknownAction, the transaction was rolled back. With OutcomeForgotten, the outcome is no longer
    /// kept.
    /// </exception>
    /// <exception cref="CcrManagerLostException">
    /// The manager is unreachable, so the outcome is still unknown.
    /// </exception>
    public Task<OutcomeIs> AskOutcomeAsync(AtomicActionId action, CancellationToken cancellation = default) =>
        AskOutcomeAsync(action, fromOutside: true, cancellation);

    /// <summary>The same; not from outside, when the manager was asked to commit it.</summary>
    internal async Task<OutcomeIs> AskOutcomeAsync(
        AtomicActionId action, bool fromOutside, CancellationToken cancellation)
    {
        ManagerSession session = await SessionAsync(cancellation).ConfigureAwait(false);
        try
        {
            AskOutcome message = new(session.NextReference(), action, fromOutside);
            SessionMessage answer = await RequestAsync(session, message, cancellation).ConfigureAwait(false);
            return answer as OutcomeIs ?? throw Unexpected(session, answer);
        }
        catch (SessionLostException e)
        {
            throw new CcrManagerLostException($"The connection to the manager was lost. {e.Message}", e);
        }
    }

    /// <summary>
    /// Waits for the second phase of all transactions that were committed with <see cref="CloseAnswer.Decided"/> in
    /// this process. Their changes are then visible.
    /// </summary>
    internal Task WhenEndedAsync() => Ends.NoneAsync();

    /// <summary>
    /// Acknowledges the received outcomes, and closes the connection. Open transactions are rolled back.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            return new ValueTask(_ended ??= EndAsync()); // whoever asks again waits for the same end
        }
    }

    private async Task EndAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // not under the lock
        try
        {
            await Ends.NoneAsync().WaitAsync(ClientLimits.EndPatience, Time).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            Log("Some committed branches have not finished here: the manager finishes them.");
        }

        await _disposing.CancelAsync().ConfigureAwait(false);
        _acknowledge.Dispose();
        await Questions.DisposeAsync().ConfigureAwait(false);
        Task<ManagerSession>? session;
        lock (_lock)
        {
            session = _session;
        }

        if (session is not null)
        {
            await Task.WhenAny(session).ConfigureAwait(false);
            if (session.IsCompletedSuccessfully)
            {
                await (await session.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
            }
        }

        _disposing.Dispose();
    }

    internal Task<SessionMessage> RequestAsync<TRequest>(
        ManagerSession session, TRequest request, CancellationToken cancellation)
        where TRequest : SessionMessage, IReferenceMessage
    {
        _acknowledge.RideAlong(session);
        return session.RequestAsync(request, cancellation);
    }

    /// <summary>An action has ended and its user knows how: its outcome may be forgotten (SEM-1).</summary>
    internal void Ended(AtomicActionId action, bool isKnown)
    {
        if (isKnown)
        {
            _actions.TryRemove(action, out _);
            _acknowledge.Add(action);
        }
    }

    /// <summary>The manager is about to hear of an action that was opened by a lease: it may speak of it too.</summary>
    internal void Known(AtomicAction action) => _actions.TryAdd(action.Id, action);

    internal bool IsDisposed => _disposing.IsCancellationRequested;

    internal IManagerHost? Host { get; private init; }

    /// <summary>Gets the notes of this client's transactions, and of its service's branches.</summary>
    internal ProofHandler? ProofsReceived { get; set; }

    /// <summary>Set by AddCcr, when the program's own transactions begin.</summary>
    internal TransactionJournal? Journal { get; set; }

    internal ReadOnlyHistory ReadOnly { get; } = new();

    internal ProvenDatabases Proven { get; }

    internal PendingEnds Ends { get; } = new();

    internal CommitGate Commits { get; } = new();

    internal LineLog Lines { get; }

    internal void Log(string line) => Lines.Warn(line);

    /// <summary>For questions that a Client's session may not send. It connects at its first use.</summary>
    internal ManagerQueries Questions { get; }

    internal TimeProvider Time => _options.Time;

    /// <summary>Connects if necessary. True if the manager has said that its node is drained.</summary>
    internal async Task<bool> IsDrainedAsync(CancellationToken cancellation) =>
        _leases.IsDrained(await SessionAsync(cancellation).ConfigureAwait(false));

    /// <summary>Its user was told that the outcome is unknown: it must not be forgotten.</summary>
    internal void Left(AtomicAction action)
    {
        _actions.TryRemove(action.Id, out _);
        action.State.Telemetry?.End(null);
        action.State.Watch?.End(null);
        action.AtManager.ReturnLease();
    }

    /// <summary>Commitment was asked for on a session that broke: asks for the outcome until it is told.</summary>
    internal async Task<CcrOutcome> AskUntilToldAsync(
        AtomicActionId action, ManagerIdentity asked, CancellationToken cancellation)
    {
        OutcomeQuery question = new(this, action, asked, _options.OutcomePatience, _options.Time);
        return await question.AskAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>The manager breaks the protocol: its session is ended.</summary>
    internal static Exception Unexpected(ManagerSession session, SessionMessage answer)
    {
        string text = $"The manager sent the unexpected response {answer.GetType().Name}.";
        session.Close(text);
        return new CcrManagerLostException(text);
    }

    /// <inheritdoc/>
    void ISessionEvents.OnAnswer(ManagerSession session, SessionMessage message)
    {
        // An unasked RolledBack may follow at once: the action has to be there when it is received.
        if (message is TransOpenAck ack)
        {
            _actions.TryAdd(ack.Action, new AtomicAction(this, session, ack.Action));
        }
    }

    /// <inheritdoc/>
    void ISessionEvents.OnMessage(ManagerSession session, SessionMessage message)
    {
        switch (message)
        {
            case RolledBack rolledBack:
                if (_actions.TryGetValue(rolledBack.Action, out AtomicAction? action))
                {
                    action.AtManager.OnRolledBack(rolledBack);
                }

                break;
            case TransOpenAck abandoned: // its caller no longer waits
                _actions.TryRemove(abandoned.Action, out _);
                session.Send(new TransRollback(session.NextReference(), abandoned.Action));
                session.Flush();
                break;
            case WaitNotice notice:
                RootNotices.Receive(this, session, notice, _actions.GetValueOrDefault(notice.Action));
                break;
            case DrainNode order:
                _leases.SetDrained(session, order.Drains);
                break;
            case AskHealth ask:
                session.Send(new NodeHealth(
                    ask.Reference, "", [], [new(ReadingNames.OpenAtClients, "", _leases.CountOpen(session))]));
                session.Flush();
                break;
            case RequestRefused { Reference: 0 } refused:
                session.Close(refused.Refusal.Text);
                break;
            default:
                break; // a late answer to a request that nobody waits for
        }
    }

    /// <inheritdoc/>
    void ISessionEvents.OnLost(ManagerSession session, string reason)
    {
        if (!_disposing.IsCancellationRequested)
        {
            Log($"The session with the manager at {_managerSocket} ended: {reason}");
        }

        foreach (AtomicAction action in _actions.Values)
        {
            action.AtManager.OnLost(session, reason);
        }
    }

    private async Task<AtomicAction> OpenedAsync(TransOpenAck ack)
    {
        AtomicAction action = _actions[ack.Action];
        action.State.Telemetry = ActionTelemetry.Begin(action.Id); // here, where the caller's span is current
        try
        {
            action.AtServers.Add(ack.Places);
            action.State.Watch = Journal?.Begin(action.Id);
            return action;
        }
        catch (CcrRefusedException)
        {
            await action.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private ValueTask PrepareHostAsync(CancellationToken cancellation) =>
        Host?.PrepareAsync(isNeeded: true, cancellation) ?? default;

    private ManagerSession? CurrentSession()
    {
        lock (_lock)
        {
            return _session is { IsCompletedSuccessfully: true, Result: { IsLost: false } session } ? session : null;
        }
    }

    /// <summary>The live session, connected anew when it has to be; callers share the attempt.</summary>
    internal async Task<ManagerSession> SessionAsync(CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(_disposing.IsCancellationRequested, this);
        Task<ManagerSession> session;
        lock (_lock)
        {
            if (_session is null or { IsFaulted: true } or { IsCanceled: true }
                or { IsCompletedSuccessfully: true, Result.IsLost: true })
            {
                _session = Host?.WhyUnavailable is { } why ? throw new CcrManagerLostException(why) : ConnectAsync();
            }

            session = _session;
        }

        try
        {
            return await session.WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            throw new CcrManagerLostException(e.Message, e);
        }
    }

    private async Task<ManagerSession> ConnectAsync()
    {
        string program = _options.Program == "client" ? AppDomain.CurrentDomain.FriendlyName : _options.Program;
        Hello hello = new(ManagerSession.ProtocolVersion, SessionRole.Client, program, Address: null)
        {
            ReportsHealth = true,
            ReportsWaits = true,
        };
        _ = hello.Checked();
        ManagerSession session = await LateRetry.RunAsync(
            async stop => await ManagerSession
                .ConnectAsync(Host?.Socket ?? _managerSocket, hello, this, _options.Time, stop).ConfigureAwait(false),
            () => Connecting.Pipeline(_options.ConnectAttempts, _options.Time, new(Lines.Warn)), _disposing.Token)
            .ConfigureAwait(false);
        Manager = session.Identity;
        return session;
    }
}
