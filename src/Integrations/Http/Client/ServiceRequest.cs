using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Client.Settings;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.Http;

/// <summary>
/// One request to a service within the action or the branch that the calling code works for, over HTTP or gRPC. Unless
/// an answer comes, what it did is unknown, and the action can only be rolled back (SEM-8). Its first end counts.
/// </summary>
internal abstract class ServiceRequest(string server)
{
    /// <summary>The metadata in which a gRPC call carries its context; the middleware of HTTP passes it by.</summary>
    public const string GrpcHeader = RequestContext.Header + "-bin";

    public const string OptOut = "Under CcrAmbient.EnterNothing() it is sent, and commits on its own.";

    private int _ended;
    private volatile bool _hasOtherCause, _reasonFollows;

    /// <summary>True when the calling code works for an action.</summary>
    public static bool IsWithinAction => TransactionContext.Locate().Join() is not null;

    /// <summary>The service's name as a Server.</summary>
    public string Server => server;

    /// <summary>True when the service marks its responses; known once the context is there.</summary>
    public bool ServiceMarks { get; private set; }

    /// <inheritdoc cref="ActionState.Effect"/>
    public abstract OutsideEffect Effect { get; }

    protected virtual TransactionWatch? Watch => null;

    /// <summary>True if the transaction is known to be rolled back, which cancels its requests.</summary>
    protected abstract bool IsRolledBack { get; }

    protected abstract IServiceNetwork? Network { get; }

    /// <summary>The request of a handler that sends this write outside RunAsync, or null.</summary>
    private TransactionContext.Subordinate? WriterOutsideRun { get; init; }

    /// <summary>Null outside an action.</summary>
    /// <exception cref="CcrRefusedException">The action is rolled back already, or can only be.</exception>
    public static ServiceRequest? Begin(string server, bool isRead = false)
    {
        WorkPlace place = TransactionContext.Locate();
        if (!isRead)
        {
            UnclearScope.Check(server);
            place.Request?.HasOtherWork = true;
        }

        return place.Join() switch
        {
            TransactionContext.Root root => new OfAction(server, root.Action),
            TransactionContext.Subordinate request => new OfBranch(server, request.Branch)
            {
                WriterOutsideRun = isRead || place is WorkPlace.HandlerRun ? null : request,
            },
            _ => null,
        };
    }

    /// <summary>Extends the action to the service, and returns what this one request has to carry.</summary>
    public async Task<RequestContext> ContextAsync(CancellationToken cancellation)
    {
        try
        {
            Watch?.Calling = server;
            (RequestContext context, ServerPlace place) = await NumberedAsync(cancellation).ConfigureAwait(false);
            ServiceMarks = place.Begun!.Addresses.Contains(ResponseMarks.Announcement);
            return context;
        }
        catch (Exception e)
        {
            NoteOverloadOf((e as CcrRefusedException)?.Refusal); // a parallel call may have met it
            End(unknown: null); // nothing was sent
            throw;
        }
    }

    /// <summary>Waits for the service, no longer than the action can commit.</summary>
    public abstract Task<T> WaitAsync<T>(Func<CancellationToken, Task<T>> ask, CancellationToken cancellation);

    /// <summary>The service has answered, be it with a failure: it knows what the request did.</summary>
    public void Answered() => End(unknown: null);

    /// <summary>The service has responded with a status below 400, or with OK.</summary>
    public void Accepted() => WriterOutsideRun?.HasCalledOutsideRun = true;

    /// <summary>The service reports an error of its own. That explains a rollback, and does not cause one.</summary>
    public void Failed(string status) => Watch?.Note(
        new FailureReason(server, status, $"The service {server} responded with {status}.") { LacksCause = true });

    /// <summary>It was refused. It may have worked before, if the request came a second time.</summary>
    /// <param name="why">The reason.</param>
    /// <param name="isByService">False: another service, or another start of this one, has refused it.</param>
    public CcrRefusedException Refused(Refusal why, bool isByService)
    {
        if (why.Code != RefusalCode.Asked)
        {
            Watch?.Note(FailureReason.Of(why, server) with { LacksCause = why.Code == RefusalCode.NotBegun });
        }

        // A handler's request can overlap the commit. The service may then have prepared an earlier attempt's work.
        if (why.Code == RefusalCode.NotBegun && this is OfBranch)
        {
            RollBack(why);
        }

        End(why.Code is RefusalCode.AssociationLost or RefusalCode.EffectOutside || !isByService ? why : null);
        return new CcrRefusedException(why);
    }

    /// <summary>The request has succeeded without joining the transaction. A retry would repeat its effect.</summary>
    /// <param name="status">The status of the response.</param>
    /// <param name="advice">What to correct.</param>
    public Refusal SucceededOutside(string status, string advice)
    {
        Refusal why = new(RefusalCode.EffectOutside,
            $"A request to {server} was answered with {status}, but the service has not confirmed that it joined the "
            + "transaction. The request may have taken effect on its own, so check the service's data. The "
            + $"transaction is rolled back, and is not retried. {advice}");
        Warn(why.Text);
        ForbidRetry(why);
        return why;
    }

    /// <summary>Records an effect outside the transaction, also after the request has ended.</summary>
    public void ForbidRetry(Refusal outside)
    {
        RollBack(outside);
        End(outside);
    }

    /// <summary>No word of the service came.</summary>
    /// <param name="instead">What happened: "was answered with 502".</param>
    /// <param name="isOverload">The request has timed out, or was rejected because of the load.</param>
    public void Lost(string instead, bool isOverload = false) => End(Unknown(instead, isOverload));

    /// <summary>
    /// True if a status reports a timeout or a refusal of load. A gateway also responds with 503 while the service
    /// restarts, so that status counts only if the service can be reached.
    /// </summary>
    /// <param name="status">The HTTP status.</param>
    /// <param name="isByService">The response has the service's mark.</param>
    public async ValueTask<bool> IsOverloadAsync(int status, bool isByService) => !_hasOtherCause && status switch
    {
        408 or 429 or 504 => true,
        503 => isByService || Network is null || await Network.IsRunningAsync(server).ConfigureAwait(false),
        _ => false,
    };

    /// <summary>
    /// Records that the caller's time is up. A gRPC service then rolls back, which can overtake the call's error.
    /// </summary>
    public void NoteTimeout()
    {
        if (!_hasOtherCause && Volatile.Read(ref _ended) == 0)
        {
            NoteOverload(server);
        }
    }

    /// <summary>The caller's token is cancelled. That is a timeout, unless a rollback has caused it.</summary>
    public void NoteCancellation()
    {
        if (!IsRolledBack)
        {
            NoteTimeout();
        }
    }

    /// <summary>Takes the value of <see cref="OverloadSigns.Header"/> from a response.</summary>
    public void ReadOverload(string? value)
    {
        _hasOtherCause |= value == OverloadSigns.OtherCause;
        _reasonFollows |= value == OverloadSigns.ReasonFollows;
        if (OverloadSigns.ServiceIn(value) is { } service)
        {
            NoteOverload(service);
        }
    }

    /// <summary>
    /// Waits for the managers' reason if the service has announced it. The response alone looks like a lost
    /// connection, and would be retried even after an overload further down.
    /// </summary>
    public async ValueTask WaitForReasonAsync()
    {
        if (_reasonFollows)
        {
            await WaitForRollbackAsync().ConfigureAwait(false);
        }
    }

    /// <summary>The request has ended with the headers of its response, and the body then breaks off.</summary>
    public void CutShort(Exception cause)
    {
        Refusal why = Unknown($"got only a part of its response ({cause.Message})", OverloadSigns.IsTimeout(cause));
        NoteOverloadOf(why);
        RollBack(why);
    }

    /// <summary>Ends it; with a reason, the action can only be rolled back.</summary>
    public void End(Refusal? unknown)
    {
        if (Interlocked.Exchange(ref _ended, 1) == 0)
        {
            Watch?.Calling = null;
            if (unknown is { Code: not RefusalCode.Asked })
            {
                bool isByRollback = unknown.Code == RefusalCode.AssociationLost && IsRolledBack;
                string text = isByRollback ? "The rollback has ended a request." : unknown.Text;
                Watch?.Note(new FailureReason(server, $"{unknown.Code}", text) { LacksCause = isByRollback });
            }

            NoteOverloadOf(unknown);
            Ended(unknown);
        }
    }

    protected abstract void NoteOverload(string service);

    protected abstract Task WaitForRollbackAsync();

    protected abstract Task<(RequestContext, ServerPlace)> NumberedAsync(CancellationToken cancellation);

    protected abstract void Ended(Refusal? unknown);

    protected abstract void RollBack(Refusal why);

    protected abstract void Warn(string line);

    private Refusal Unknown(string instead, bool isOverload) => new(RefusalCode.AssociationLost,
        $"A request to {server} {instead}, so its effect is unknown: retry as a new transaction."
        + (isOverload && !IsRolledBack ? " After an overload, Ccr does so only within its retry budget." : ""))
    {
        OverloadedService = isOverload && !IsRolledBack ? server : null,
    };

    private void NoteOverloadOf(Refusal? why)
    {
        if (why?.OverloadedService is { } service)
        {
            NoteOverload(service);
        }
    }

    private sealed class OfAction(string server, AtomicAction action) : ServiceRequest(server)
    {
        private readonly ActionRequest _request = action.BeginRequest();

        public override OutsideEffect Effect => action.State.Effect;

        protected override TransactionWatch? Watch => action.State.Watch;

        protected override bool IsRolledBack => action.State.Outcome is not null;

        protected override IServiceNetwork? Network => action.Client.Host?.Network;

        public override Task<T> WaitAsync<T>(Func<CancellationToken, Task<T>> ask, CancellationToken cancellation) =>
            _request.WaitAsync(ask, cancellation);

        protected override async Task<(RequestContext, ServerPlace)> NumberedAsync(CancellationToken cancellation)
        {
            try
            {
                RequestContext context = await action.RequestContextAsync(Server, cancellation).ConfigureAwait(false);
                return (_request.Numbered(context), action.AtServers.Find(Server)!);
            }
            catch (OperationCanceledException) when (!IsRolledBack && action.State.RollbackOnly is not null)
            {
                NoteOverload(Server); // the call has timed out before the service began its branch
                throw;
            }
        }

        protected override void NoteOverload(string service) => RetryBudget.NoteOverload(action, service);

        protected override Task WaitForRollbackAsync() => FailureRace.WaitForReasonAsync(action);

        protected override void RollBack(Refusal why) => action.State.CanOnlyRollBack(why);

        protected override void Warn(string line) =>
            action.Client.Lines.Write(LogLevel.Warning, $"{action.Id}: {line}", OutsideWarning.Service);

        protected override void Ended(Refusal? unknown)
        {
            if (unknown is null)
            {
                _request.Answered();
            }
            else
            {
                _request.Unknown(unknown);
            }
        }
    }

    private sealed class OfBranch(string server, BranchContext branch) : ServiceRequest(server)
    {
        private readonly RequestNumber _number = RequestNumbers.Of(branch).Next();

        public override OutsideEffect Effect => branch.Effect;

        protected override bool IsRolledBack => branch.Stopped.IsCancellationRequested;

        protected override IServiceNetwork? Network => (branch.Tag as BranchRequests)?.Network;

        public override async Task<T> WaitAsync<T>(
            Func<CancellationToken, Task<T>> ask, CancellationToken cancellation)
        {
            using CancellationTokenSource either =
                CancellationTokenSource.CreateLinkedTokenSource(cancellation, branch.Stopped);
            return await ask(either.Token).ConfigureAwait(false);
        }

        protected override async Task<(RequestContext, ServerPlace)> NumberedAsync(CancellationToken cancellation)
        {
            try
            {
                ServerPlace place =
                    await AddressedBranch.OpenBelowAsync(branch, Server, cancellation).ConfigureAwait(false);
                return (RequestProof.Numbered(RequestProof.Context(branch.Action, place), _number), place);
            }
            catch (OperationCanceledException) when (!IsRolledBack)
            {
                NoteOverload(Server); // the call has timed out before the service began its branch
                throw;
            }
        }

        protected override void NoteOverload(string service) => branch.NoteOverload(service);

        protected override Task WaitForRollbackAsync() => FailureRace.WaitForReasonAsync(branch);

        protected override void RollBack(Refusal why) => branch.Refuse(why);

        protected override void Warn(string line) =>
            branch.ServerOptions.Warnings.Write(LogLevel.Warning, $"{branch.Action}: {line}", OutsideWarning.Service);

        protected override void Ended(Refusal? unknown)
        {
            if (unknown is not null)
            {
                branch.Refuse(unknown);
            }

            RequestNumbers.Of(branch).Over(_number);
        }
    }
}
