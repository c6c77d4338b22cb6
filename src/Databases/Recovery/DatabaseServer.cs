using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Polly;

namespace Ccr.Resources.Databases;

/// <summary>
/// One database as a Server of its manager. It registers at once, also if the database cannot be reached.
/// </summary>
internal sealed class DatabaseServer(
    DatabaseDefinition definition, IDatabase database, WorkerParts parts, string socket, long incarnation)
    : ISessionEvents, IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _running = Task.CompletedTask;
    private SessionLink? _link;

    public DatabaseDefinition Definition { get; } = definition;

    public IDatabase Database => Worker.Database;

    public RecoveryWorker Worker { get; } = new(definition.Name, database, new OrderTable(), parts);

    /// <summary>Ends when the manager knows this Server.</summary>
    public Task Registered => _registered.Task;

    /// <summary>What the manager has ordered of a branch and is not done yet: true commit, false roll back.</summary>
    public bool? OrderedOf(Branch branch) => Worker.Orders.Find(branch)?.Commits;

    /// <summary>True when the manager waits for nothing here.</summary>
    public bool IsIdle => Worker.Orders.Count == 0;

    /// <summary>True when all that is ordered here waits for a deciding database that could not be asked.</summary>
    public bool WaitsForDecider => !IsIdle && Worker.Orders.All.All(order => order.WaitsForDecider);

    /// <summary>The same, and all of them are one-phase databases.</summary>
    public bool WaitsForOnePhase => WaitsForDecider && Worker.Orders.All.All(order => order.IsOnePhase);

    public KnownDatabase Known =>
        new(Definition.Name, Worker.Refused is null ? Database : null, parts.Registry.IdentityOf(Definition.Name))
        {
            WhyNot = Worker.Refused ?? "",
        };

    public void Start() => _running = Task.WhenAll(
        Task.Run(() => SessionsAsync(_stopping.Token)), Task.Run(() => WorkAsync(_stopping.Token)));

    /// <summary>Tells the manager that it is removed, because that lists every Server until its next start.</summary>
    public async Task RetireAsync(long next, CancellationToken cancel)
    {
        try
        {
            if (Volatile.Read(ref _link) is { IsLost: false, Session: var session })
            {
                string kind = parts.Options.IsTenant(Definition.Name) ? ServerRegistry.ForgottenKind : "taken out";
                await session.RequestAsync(
                    new Register(session.NextReference(), Definition.Name, kind, next, []), cancel)
                    .ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is CcrRefusedException or SessionLostException)
        {
            DatabasesLog.NoSession(parts.Logger, Definition.Name, e.Message);
        }
    }

    /// <summary>Ends the session. What is prepared stays so.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _registered.TrySetCanceled(CancellationToken.None);
        await Database.CloseIdleAsync().ConfigureAwait(false);
    }

    void ISessionEvents.OnMessage(ManagerSession session, SessionMessage message)
    {
        if (Volatile.Read(ref _link) is not { } link)
        {
            return;
        }

        switch (message)
        {
            case Commit commit:
                Worker.Orders.Add(link, commit, commit.Note);
                break;
            case RollbackBranch rollback:
                Worker.Orders.Add(link, rollback, rollback.Note);
                break;
            case ForgetBranch forget:
                ForgetByHand(Branch.Of(forget));
                break;
            case RequestRefused { Reference: 0 } refused:
                session.Close(refused.Refusal.Text);
                break;
            default:
                break; // it begins and prepares nothing; OldBranchWatch reports the branches of other logs
        }
    }

    void ISessionEvents.OnBatchEnd(ManagerSession session) => Worker.Wake();

    void ISessionEvents.OnLost(ManagerSession session, string reason)
    {
        if (!_stopping.IsCancellationRequested)
        {
            DatabasesLog.NoSession(parts.Logger, Definition.Name, reason);
        }

        if (Volatile.Read(ref _link) is { } link)
        {
            Worker.Orders.Drop(link);
        }
    }

    private async Task WorkAsync(CancellationToken stop)
    {
        await Worker.RunAsync(stop).ConfigureAwait(false);
        if (Worker.Refused is { } why)
        {
            // Nothing may be enlisted here any more, and nothing that was is taken for done.
            await _stopping.CancelAsync().ConfigureAwait(false);
            _registered.TrySetException(new IOException(why));
        }
    }

    private async Task SessionsAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                ManagerSession session = await LateRetry.RunAsync(OpenAsync, Retries, stop).ConfigureAwait(false);
                await using (session.ConfigureAwait(false))
                {
                    _registered.TrySetResult();
                    await session.Lost.WaitAsync(stop).ConfigureAwait(false);
                }
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                // Stopping: the loop sees it.
            }
            catch (CcrRefusedException e)
            {
                DatabasesLog.NoSession(parts.Logger, Definition.Name, e.Message);
                _registered.TrySetException(e);
                return; // another Server of this name is here, or too many are
            }
        }
    }

    private ResiliencePipeline Retries() => Connecting.Pipeline(
        int.MaxValue, parts.Time, new(reason => DatabasesLog.NoSession(parts.Logger, Definition.Name, reason)),
        ClientLimits.ServerPauseMax);

    /// <summary>One attempt: connect and register. Orders may come from then on.</summary>
    private async Task<ManagerSession> OpenAsync(CancellationToken cancel)
    {
        ManagerSession session = await ManagerSession.ConnectAsync(
            socket, SessionRole.Server, $"database {Definition.Name}", this, parts.Time, cancel)
            .ConfigureAwait(false);
        try
        {
            SessionLink link = new(session);
            Volatile.Write(ref _link, link);
            Register register = new(
                session.NextReference(), Definition.Name, "database/" + Definition.Kind, incarnation, []);
            await session.RequestAsync(register, cancel).ConfigureAwait(false);
            Worker.LinkIs(link);
            return session;
        }
        catch (Exception e)
        {
            session.Close("The database could not be registered.");
            await session.DisposeAsync().ConfigureAwait(false);
            if (e is SessionLostException)
            {
                throw new IOException(e.Message, e);
            }

            throw;
        }
    }

    /// <summary>The damage stands in the manager's log: what an operator did by hand need not be kept here.</summary>
    private void ForgetByHand(Branch branch)
    {
        try
        {
            parts.Registry.Forget(Definition.Name, branch);
        }
        catch (IOException e)
        {
            DatabasesLog.Failed(parts.Logger, Definition.Name, e.Message);
        }
    }

    private sealed class SessionLink(ManagerSession session) : IManagerLink
    {
        public ManagerSession Session => session;

        public bool IsLost => session.IsLost;

        public void Send(SessionMessage message) => session.Send(message);

        public void Flush() => session.Flush();
    }
}
