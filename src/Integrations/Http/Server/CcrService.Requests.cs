using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Http;

/// <content>Requests that work in a branch, whatever carried them here.</content>
public sealed partial class CcrService
{
    private readonly RequestTurns _turns = new();

    /// <summary>
    /// Does work of a request that carried these octets (<see cref="RequestContext.ToOctets"/>) in the branch that they
    /// name. Work that throws gives the branch up: the whole transaction is rolled back.
    /// </summary>
    /// <exception cref="CcrRefusedException">The branch takes no such request; the work was not begun.</exception>
    public async Task RunAsync(
        ReadOnlyMemory<byte> octets, Func<BranchContext, CancellationToken, Task> work,
        CancellationToken cancellation = default)
    {
        Refusal? why = RequestContext.TryRead(octets.Span, out RequestContext? context)
            ? await TryRunAsync(context, work, cancellation).ConfigureAwait(false)
            : Unreadable("The context of the request");
        if (why is not null)
        {
            throw new CcrRefusedException(why);
        }
    }

    /// <summary>The same; returns why the work was not begun, or null when it was done.</summary>
    internal Task<Refusal?> TryRunAsync(
        RequestContext context, Func<BranchContext, CancellationToken, Task> work,
        CancellationToken cancellation = default) => TryRunAsync(context, work, answer: null, cancellation);

    /// <summary>The same for a request whose answer can be given once more.</summary>
    internal async Task<Refusal?> TryRunAsync(
        RequestContext context, Func<BranchContext, CancellationToken, Task> work, IAnswerRecorder? answer,
        CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(work);
        if (context.Server != Name)
        {
            return new Refusal(RefusalCode.NoSuchServer,
                $"This is {Name}, and the request is for {context.Server}: check the service's address.");
        }

        if (Server is not { } server)
        {
            return new Refusal(RefusalCode.Stopping, $"{Name} is starting or stopping: try again.");
        }

        if (!server.TryEnter(context.Action, context.Incarnation, out BranchRequest? request, out Refusal? refusal))
        {
            return refusal;
        }

        using (request)
        {
            if (Doubt(context) is { } doubt)
            {
                return doubt;
            }

            if (!AddressedBranch.TryEnter(server, context, request.Branch))
            {
                return new Refusal(RefusalCode.NotBegun,
                    $"The branch of {context.Action} at {Name} is prepared or finished, and takes no more requests.");
            }

            using CancellationTokenSource either =
                CancellationTokenSource.CreateLinkedTokenSource(cancellation, request.Branch.Stopped);
            return context.Request is { } number
                ? await OnceAsync(request.Branch, number, work, answer, either.Token, cancellation)
                    .ConfigureAwait(false)
                : await InTurnAsync(request.Branch, work, either.Token, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>False for a request to another service, or to another start of this one.</summary>
    internal bool IsAddressedBy(RequestContext context) =>
        context.Server == Name && context.Incarnation == _incarnation;

    /// <summary>True when an attempt of this request has reached its branch.</summary>
    internal bool HasSeen(RequestContext context) =>
        context.Request is { } number && RequestsOf(context)?.HasSeen(number) == true;

    /// <summary>Keeps a response's status for <see cref="ResponseQuery"/>.</summary>
    /// <param name="context">That of the request.</param>
    /// <param name="response">What is being sent.</param>
    /// <param name="isAdmitted">The request has reached its branch, so its proof was checked.</param>
    internal void Responds(RequestContext context, SentResponse response, bool isAdmitted)
    {
        if (context.Request is { } number && (isAdmitted || RequestProof.Holds(context, _key)))
        {
            RequestsOf(context)?.Responds(number, response);
        }
    }

    internal SentResponse? ResponseTo(RequestContext context) =>
        context.Request is { } number && RequestProof.Holds(context, _key)
            ? RequestsOf(context)?.ResponseTo(number)
            : null;

    private BranchRequests? RequestsOf(RequestContext context)
    {
        if (Server is not { } server
            || !server.TryEnter(context.Action, context.Incarnation, out BranchRequest? request, out _))
        {
            return null;
        }

        using (request)
        {
            return (BranchRequests)request.Branch.Tag!;
        }
    }

    internal static Refusal Unreadable(string what) => new(
        RefusalCode.ProtocolError, $"{what} cannot be read: use libraries of the same release at both ends.");

    /// <summary>
    /// Does the work of a numbered request when it arrives for the first time. Later ones get the first one's answer;
    /// an HttpClient or a proxy has sent them, because a connection was closed before the answer.
    /// </summary>
    private async Task<Refusal?> OnceAsync(
        BranchContext branch, RequestNumber number, Func<BranchContext, CancellationToken, Task> work,
        IAnswerRecorder? answer, CancellationToken either, CancellationToken callers)
    {
        BranchRequests requests = (BranchRequests)branch.Tag!;
        UInt128 target = TargetOf(answer);
        BranchRequests.Run? run = requests.Enter(number, target, out bool isFirst);
        while (run is not null && !isFirst && await RunsAgainAsync(run, answer, either).ConfigureAwait(false))
        {
            run = requests.Enter(number, ++target, out isFirst); // the attempt after that provisional or abandoned one
        }

        if (run is null)
        {
            return new Refusal(RefusalCode.Limit,
                $"{Name} holds {BranchRequests.KnownMax} responses for {branch.Action} that the caller has not "
                + "received: send fewer requests at a time.");
        }

        if (!isFirst)
        {
            return await AgainAsync(branch, run, answer, either, callers).ConfigureAwait(false);
        }

        Refusal? refused = null;
        try
        {
            return refused = await InTurnAsync(branch, BeginAsync, either, callers).ConfigureAwait(false);
        }
        finally
        {
            requests.Ended(run, refused, answer?.Kept);
        }

        Task BeginAsync(BranchContext entered, CancellationToken stop)
        {
            run.HasBegun = true;
            return answer?.RecordAsync(() => work(entered, stop)) ?? work(entered, stop);
        }
    }

    private static async Task<bool> RunsAgainAsync(
        BranchRequests.Run earlier, IAnswerRecorder? answer, CancellationToken cancellation)
    {
        await earlier.Ended.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return earlier.IsAbandoned || (earlier.Answer is { } kept && answer?.RunsAgainAfter(kept) == true);
    }

    private static UInt128 TargetOf(IAnswerRecorder? answer) => answer is null
        ? default
        : BinaryPrimitives.ReadUInt128BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(answer.Target)));

    private async Task<Refusal?> AgainAsync(
        BranchContext branch, BranchRequests.Run run, IAnswerRecorder? answer, CancellationToken either,
        CancellationToken callers)
    {
        try
        {
            await run.Ended.WaitAsync(either).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!callers.IsCancellationRequested)
        {
            return RolledBack(branch);
        }

        if (run.Refused is null && run.Answer is { } kept && answer is not null)
        {
            await answer.GiveAsync(kept, either).ConfigureAwait(false);
            return null;
        }

        return run.Refused ?? new Refusal(RefusalCode.AssociationLost,
            $"A request of {branch.Action} reached {Name} a second time, and the first response is no longer "
            + "available: its effect is unknown to the caller. Retry as a new transaction.")
        {
            OverloadedService = branch.OverloadedService,
        };
    }

    private async Task<Refusal?> InTurnAsync(
        BranchContext branch, Func<BranchContext, CancellationToken, Task> work, CancellationToken either,
        CancellationToken callers)
    {
        SemaphoreSlim? turn = _options.OneRequestAtATime ? _turns.Join(branch.Action) : null;
        bool mayWork = false;
        try
        {
            if (turn is not null && !await turn.WaitAsync(_options.RequestWaitMs, either).ConfigureAwait(false))
            {
                return new Refusal(RefusalCode.WrongState,
                    $"Another request of {branch.Action} has been running in {Name} for {_options.RequestWaitMs} ms. A "
                    + "call that comes back to its own service waits for itself: set "
                    + $"{CcrServiceOptions.Section}:{nameof(CcrServiceOptions.OneRequestAtATime)} to false there. "
                    + "Two services that call each other wait too: make their caller call them one after the other.");
            }

            mayWork = true;
            await WorkAsync(branch, work, either).ConfigureAwait(false);
            return null;
        }
        catch (OperationCanceledException) when (!mayWork && !callers.IsCancellationRequested)
        {
            return RolledBack(branch);
        }
        finally
        {
            if (turn is not null)
            {
                _ = mayWork ? turn.Release() : 0;
                _turns.Leave(branch.Action);
            }
        }
    }

    private async Task WorkAsync(
        BranchContext branch, Func<BranchContext, CancellationToken, Task> work, CancellationToken either)
    {
        using IDisposable entered = CcrAmbient.Enter(branch);
        try
        {
            await work(branch, either).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            branch.NoteError(e);
            branch.Refuse(Failed(e));
            throw;
        }
    }

    /// <summary>Rolls the branch back after a handled exception, if the request has written or has failed.</summary>
    internal async Task AfterHandledAsync(TransactionContext.Subordinate request, Exception error, bool hasFailed)
    {
        if (hasFailed || await request.HasWrittenAsync().ConfigureAwait(false))
        {
            request.ForbidCommit(Failed(error), error);
        }
        else
        {
            request.Branch.NoteError(error);
        }
    }

    /// <summary>
    /// Rolls the branch back if a request that ends with a client's error has written outside RunAsync. A filter may
    /// have turned an exception into that status, so the work may be half done.
    /// </summary>
    internal async Task AfterClientErrorAsync(TransactionContext.Subordinate request, string status)
    {
        if (!request.Branch.Slot.IsClosed && await request.HasWrittenOutsideRunAsync().ConfigureAwait(false))
        {
            request.ForbidCommit(new Refusal(
                RefusalCode.Resource,
                $"A request to {Name} has written outside RunAsync, or has tried to, and was answered with {status}, "
                + "so its work may be half done. To keep a write with such a status, put it in RunAsync. Put one that "
                + "may fail, as on a unique key, in RunInSavepointAsync."));
        }
    }

    internal Refusal Failed(Exception e) => e is CcrRefusedException refused
        ? refused.Refusal
        : new Refusal(RefusalCode.Resource, $"A request to {Name} failed: {TransientErrors.MessageOf(e)}");

    internal Refusal RolledBack(BranchContext branch) => branch.EffectOutside ?? new(RefusalCode.NotBegun,
        $"The branch of {branch.Action} at {Name} was rolled back while the request was running or waiting.")
    {
        OverloadedService = branch.OverloadedService,
    };
}
