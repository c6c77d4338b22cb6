using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Polly;

namespace Ccr.Client;

/// <summary>
/// Runs a Server (resource manager). It registers with the node's manager and Location Server, reports the prepared
/// branches, and calls an <see cref="IBranchResource"/>. It reconnects if either service is down.
/// </summary>
public sealed class CcrServer : IAsyncDisposable, ISessionEvents
{
    private readonly CcrServerOptions _options;
    private readonly BranchWork _work;
    private readonly LocationRegistrar? _registrar;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _running;
    private ManagerIdentity? _highest;
    private long _reached; // how far the log of that manager has come, as it said last
    private ManagerSession? _session;
    private int _disposed;

    private CcrServer(CcrServerOptions options, IBranchResource resource)
    {
        _options = options;
        _highest = options.ManagerSeen;
        _work = new BranchWork(options, resource, _stopping.Token);
        _registrar = options.LocationSocket is null ? null : new LocationRegistrar(options, _stopping.Token);
        _running = Task.Run(RunAsync);
    }

    /// <summary>
    /// Completes when the Server has first registered and reported its branches. It fails with a
    /// <see cref="CcrRefusedException"/> if this user may not run Servers, or if the manager's release is not
    /// supported. The Server keeps retrying even then.
    /// </summary>
    public Task Registered => _registered.Task;

    /// <summary>The connected manager, or null while disconnected.</summary>
    public ManagerIdentity? Manager =>
        Volatile.Read(ref _session) is { IsLost: false } session ? session.Identity : null;

    /// <summary>True while a branch is open, or a database branch below it has not ended.</summary>
    internal bool HasBranches => _work.HasBranches;

    internal BranchContext? Find(AtomicActionId action, BranchId branch) => _work.Find(new BranchKey(action, branch));

    /// <summary>Starts a Server without waiting for the manager. To wait, await <see cref="Registered"/>.</summary>
    /// <exception cref="ArgumentException">An option exceeds a limit, such as 64 bytes for the name.</exception>
    public static CcrServer Start(CcrServerOptions options, IBranchResource resource)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(resource);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Incarnation, 1);
        // What is wrong with a path is said now, not at each attempt.
        _ = Transport.FrameAddress.Parse("unix:" + options.ManagerSocket);
        _ = options.LocationSocket is null ? null : Transport.FrameAddress.Parse("unix:" + options.LocationSocket);
        Register register = new(1, options.Name, options.Kind, options.Incarnation, options.Addresses);
        Hello hello = new(ManagerSession.ProtocolVersion, SessionRole.Server, options.Program, Address: null);
        if ((MessageCheck.Of(register) ?? MessageCheck.Of(hello with { Known = options.ManagerSeen })) is { } limit)
        {
            throw new ArgumentException(limit.Text, nameof(options));
        }

        // One log for the Server's life remembers what it has said once.
        return new CcrServer(options with { Lines = options.Lines }, resource);
    }

    /// <summary>
    /// Admits a request to the branch of its transaction. It fails if this incarnation has not begun the branch, or if
    /// the branch has voted or ended.
    /// </summary>
    /// <param name="action">The transaction ID from the request's context.</param>
    /// <param name="incarnation">The incarnation from the request's context.</param>
    /// <param name="request">Dispose of it before responding.</param>
    /// <param name="refusal">The error to respond with if the result is false.</param>
    public bool TryEnter(
        AtomicActionId action, long incarnation,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out BranchRequest? request,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(false)] out Refusal? refusal) =>
        _work.TryEnter(action, incarnation, out request, out refusal);

    /// <summary>
    /// Unregisters and disconnects. Branches that are not prepared are rolled back. Prepared branches remain for the
    /// next start.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        if (_options.Health is not null && Volatile.Read(ref _session) is { } session)
        {
            session.Send(new NodeHealth(0, "", [], [])); // or the manager would report this Server as lost
            session.Flush();
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        if (_registrar is not null)
        {
            await _registrar.Ended.ConfigureAwait(false);
        }

        await _running.ConfigureAwait(false);
        _registered.TrySetCanceled(CancellationToken.None);
        _stopping.Dispose();
    }

    /// <inheritdoc/>
    void ISessionEvents.OnMessage(ManagerSession session, SessionMessage message)
    {
        switch (message)
        {
            case BranchMessage order:
                _work.Order(session, order);
                break;
            case WaitNotice { Branch: { } id, Report.Proofs: { } note } notice:
                _options.Client?.ProofsReceived?.Invoke(new(session, notice.Action, id), notice.Report.Sender, note);
                break;
            case WaitNotice { Branch: { } id } notice when _work.Find(new(notice.Action, id)) is { } branch:
                WaitChannel.Of(branch).Receive(notice.Report);
                break;
            case AskHealth ask:
                session.Send(CheckHealth() with { Reference = ask.Reference });
                session.Flush();
                break;
            case AskOpen ask:
                _ = Task.Run(() => ReportLocks(session, ask));
                break;
            case LogReached reached:
                Volatile.Write(ref _reached, reached.Position);
                break;
            case RequestRefused { Reference: 0 } refused:
                session.Close(refused.Refusal.Text);
                break;
            default:
                break; // a late answer to a request that nobody waits for
        }
    }

    /// <inheritdoc/>
    void ISessionEvents.OnBatchEnd(ManagerSession session)
    {
        if (_options.RunsInline)
        {
            session.Flush();
        }
    }

    /// <inheritdoc/>
    void ISessionEvents.OnLost(ManagerSession session, string reason)
    {
        // One that did not begin has a line of its own, and not one for each attempt.
        if (!_stopping.IsCancellationRequested && ReferenceEquals(Volatile.Read(ref _session), session))
        {
            _options.Lines.Warn($"{_options.Name}: the session with the manager ended: {reason}");
        }

        _work.SessionLost(session);
    }

    private NodeHealth CheckHealth()
    {
        HealthFindings findings = new("", Path.GetDirectoryName(Path.GetFullPath(_options.ManagerSocket)));
        try
        {
            _options.Health?.Invoke(findings);
        }
        catch (Exception e)
        {
            findings.Failed(_options.Name, $"The check of the Server {_options.Name} failed: {e.Message}");
        }

        return findings.ToReport();
    }

    private void ReportLocks(ManagerSession session, AskOpen ask)
    {
        OpenView view;
        try
        {
            view = LockSummary.Of(_options.Name, _options.Locks?.Invoke() ?? [], ask.Actions);
        }
        catch (Exception e)
        {
            view = new([], [], [$"The Server {_options.Name} could not list its locks: {e.GetType().Name}."]);
        }

        session.Send(new OpenReport(ask.Reference, view));
        session.Flush();
    }

    private async Task RunAsync()
    {
        ResiliencePipeline connecting = Connecting.Pipeline(
            int.MaxValue, _options.Time, LogChanges("no session with the manager yet"), ClientLimits.ServerPauseMax);
        FailureLog refused = LogChanges("the manager refused");
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                ManagerSession session = await connecting.ExecuteAsync(
                    static async (server, stop) => await server.OpenSessionAsync(stop).ConfigureAwait(false),
                    this, _stopping.Token).ConfigureAwait(false);
                await using (session.ConfigureAwait(false))
                {
                    Volatile.Write(ref _session, session);
                    _registrar?.NodeIs(session.Identity.Node);
                    _registered.TrySetResult();
                    await session.Lost.WaitAsync(_stopping.Token).ConfigureAwait(false);
                }
            }
            catch (OperationCanceledException)
            {
                // Stopping: the loop sees it.
            }
            catch (CcrRefusedException e)
            {
                refused.Say(e.Message);
                if (e.Refusal.Code is RefusalCode.NotPermitted or RefusalCode.ProtocolError
                    && _registered.TrySetException(e))
                {
                    _ = _registered.Task.Exception; // who does not wait for it need not look at it
                }

                await Task.Delay(ClientLimits.PauseMax, _options.Time, _stopping.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        await _work.AllIdleAsync().ConfigureAwait(false);
    }

    /// <summary>One attempt: connect, check who it is, register, and tell what was found.</summary>
    private async Task<ManagerSession> OpenSessionAsync(CancellationToken cancellation)
    {
        await _work.BrokenSessionsDoneAsync().WaitAsync(cancellation).ConfigureAwait(false);
        Hello hello = new(ManagerSession.ProtocolVersion, SessionRole.Server, _options.Program, Address: null)
        {
            Known = Seen(), // by which an old copy of the manager's log knows that it is one
            Follows = true,
            ReportsWaits = true,
            ReportsHealth = _options.Health is not null,
            ReportsOpen = _options.Locks is not null,
        };
        ManagerSession session = await ManagerSession.ConnectAsync(
            _options.CurrentSocket?.Invoke() ?? _options.ManagerSocket, hello, this, _options.Time, cancellation)
            .ConfigureAwait(false);
        try
        {
            CheckIdentity(session.Identity);
            IReadOnlyList<FoundBranch> found = _work.Found(session);
            Register register = new(
                session.NextReference(), _options.Name, _options.Kind, _options.Incarnation, _options.Addresses)
            {
                Starts = _options.Starts,
            };
            SessionMessage answer = await session.RequestAsync(register, cancellation).ConfigureAwait(false);
            if (answer is not Protocol.Messages.Registered)
            {
                throw new IOException("The manager sent an unexpected response to the registration.");
            }

            TellFound(session, found);
            return session;
        }
        catch (Exception e)
        {
            session.Close("The Server could not register.");
            await session.DisposeAsync().ConfigureAwait(false);
            if (e is SessionLostException)
            {
                throw new IOException(e.Message, e);
            }

            throw;
        }
    }

    private void TellFound(ManagerSession session, IReadOnlyList<FoundBranch> found)
    {
        int at = 0;
        do
        {
            int next = Math.Min(at + ClientLimits.FoundPart, found.Count);
            Found part = new(_options.Name, [.. found.Skip(at).Take(next - at)], Last: next == found.Count);
            session.Send(part.Checked());
            session.Flush();
            at = next;
        }
        while (at < found.Count);
    }

    /// <summary>The manager of a node may only ever be the same log at the same or a later epoch (SEM-6).</summary>
    private void CheckIdentity(ManagerIdentity now)
    {
        ManagerIdentity? known = _highest;
        if (known is not null && known.Node == now.Node && !_options.AcceptsNewLog)
        {
            if (known.Log != now.Log || known.Epoch > now.Epoch)
            {
                throw new CcrRefusedException(new Refusal(
                    RefusalCode.StaleIdentity,
                    $"The manager is {now}, but this Server has worked with {known}: its log was replaced or restored "
                    + "from an older copy. Start the manager on its own log. Only if that log is permanently lost: "
                    + "stop the node, run 'ccrctl node new-log --data DIR' there, and "
                    + $"'ccrctl node reset {now.Node}' at the other nodes. "
                    + "That also resets the node's file Server; any other Server must clear its ManagerSeen."));
            }
        }

        _highest = now; // with how far its log has got meanwhile
        Volatile.Write(ref _reached, now.Start?.Position ?? 0);
        if (known != now || known.Start?.Mark != now.Start?.Mark)
        {
            _options.OnManagerSeen?.Invoke(now);
        }
    }

    /// <summary>The last start that was served, with how far its log had come.</summary>
    private ManagerIdentity? Seen() => _highest?.Start is { } start
        ? _highest with { Start = start with { Position = Math.Max(start.Position, Volatile.Read(ref _reached)) } }
        : _highest;

    /// <summary>It asks on and on: the same reason is logged once.</summary>
    private FailureLog LogChanges(string what) =>
        new(reason => _options.Lines.Warn($"{_options.Name}: {what}: {reason}"));
}
