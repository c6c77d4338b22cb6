using Ccr.Client;
using Ccr.Http;
using Ccr.Protocol.Messages;
using Grpc.Core;
using Status = Grpc.Core.Status;

namespace Ccr.Grpc;

/// <summary>
/// A call within an action, of any kind. An interceptor has to return its call at once, and the branch at the service
/// may not be begun yet: so this stands in for the channel's call, which is sent when its context is there. The action
/// hears of the call's end before the caller does.
/// </summary>
internal sealed class OutgoingCall<TRequest, TResponse>
    : IClientStreamWriter<TRequest>, IAsyncStreamReader<TResponse>, IDisposable
{
    private readonly ServiceRequest _request;
    private readonly CancellationTokenSource _abandoned = new(); // without a timer: nothing to dispose of
    private readonly Task<SentCall<TRequest, TResponse>> _sending;
    private readonly DateTime? _deadline;
    private CancellationTokenRegistration _cancelling;
    private SentCall<TRequest, TResponse>? _sent;
    private Status? _unsent;
    private Exception? _rolledBack;

    public OutgoingCall(
        ServiceRequest request, CallOptions options, Func<CallOptions, SentCall<TRequest, TResponse>> send)
    {
        (_request, _deadline) = (request, options.Deadline);
        WriteOptions = options.WriteOptions;
        _sending = SendAsync(options, send);
    }

    /// <inheritdoc/>
    public WriteOptions? WriteOptions { get; set; }

    /// <inheritdoc/>
    public TResponse Current => Sent.Responses!.Current;

    private SentCall<TRequest, TResponse> Sent =>
        _sent ?? throw new InvalidOperationException("The call has not been sent yet: await its response first.");

    public Status GetStatus() => _unsent ?? Sent.GetStatus();

    public Metadata GetTrailers() => _unsent is null ? Sent.GetTrailers() : Metadata.Empty;

    public Task<Metadata> HeadersAsync() => Optional(StepAsync(static sent => sent.Headers));

    public Task<TResponse> ResponseAsync() => Optional(ReadAsync(static sent => sent.Response!, static _ => true));

    /// <inheritdoc/>
    public Task<bool> MoveNext(CancellationToken cancellationToken) =>
        ReadAsync(sent => sent.Responses!.MoveNext(cancellationToken), static more => !more, cancellationToken);

    /// <inheritdoc/>
    public Task WriteAsync(TRequest message) => WriteAsync(message, CancellationToken.None);

    /// <inheritdoc/>
    public Task WriteAsync(TRequest message, CancellationToken cancellationToken) =>
        WriteAsync(requests => requests.WriteAsync(message, cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public Task CompleteAsync() => WriteAsync(static requests => requests.CompleteAsync(), CancellationToken.None);

    /// <inheritdoc/>
    public void Dispose()
    {
        _request.Lost("was disposed of before the end of its response", isOverload: true);
        _cancelling.Unregister();
        _abandoned.Cancel();
    }

    /// <summary>A caller may never look at this task: its failure is then no unobserved one.</summary>
    private static Task<T> Optional<T>(Task<T> task)
    {
        _ = task.ContinueWith(
            static failed => failed.Exception, CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return task;
    }

    private async Task<SentCall<TRequest, TResponse>> SendAsync(
        CallOptions options, Func<CallOptions, SentCall<TRequest, TResponse>> send)
    {
        // A copy: callers use one Metadata for many calls, or pass on that of the call which they serve.
        Metadata headers =
        [
            .. (options.Headers ?? []).Where(static one => one.Key
                is not (ServiceRequest.GrpcHeader or ResponseMarks.AttemptHeader or OutsideEffect.AcceptedHeader)),
            new(ResponseMarks.AttemptHeader, "1"), // shows the transaction, if a gateway drops the context
        ];
        if (_request.Effect.IsAccepted)
        {
            headers.Add(OutsideEffect.AcceptedHeader, "1");
        }

        try
        {
            headers.Add(ServiceRequest.GrpcHeader, (await ContextAsync(options).ConfigureAwait(false)).ToOctets());
            _sent = send(options.WithHeaders(headers));
            _cancelling = options.CancellationToken.Register(_request.NoteCancellation); // runs before the channel's
            _abandoned.Token.Register(_sent.Call.Dispose);
            return _sent;
        }
        catch (Exception e)
        {
            _unsent = (e as RpcException)?.Status ?? new Status(StatusCode.Aborted, e.Message, e);
            _request.Lost($"could not be sent ({e.Message})");
            throw;
        }
    }

    /// <summary>The call's deadline and token count for the wait for the managers, too.</summary>
    private async Task<RequestContext> ContextAsync(CallOptions options)
    {
        using CancellationTokenSource wait =
            CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken, _abandoned.Token);
        if (options.Deadline - DateTime.UtcNow is { TotalMilliseconds: < int.MaxValue } left)
        {
            wait.CancelAfter(left > TimeSpan.Zero ? left : TimeSpan.Zero);
        }

        try
        {
            return await _request.ContextAsync(wait.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (wait.IsCancellationRequested)
        {
            bool byCaller = options.CancellationToken.IsCancellationRequested || _abandoned.IsCancellationRequested;
            throw new RpcException(new Status(
                byCaller ? StatusCode.Cancelled : StatusCode.DeadlineExceeded,
                $"The call was not sent: its branch at {_request.Server} was not begun yet.", e));
        }
    }

    private async Task<T> ReadAsync<T>(
        Func<SentCall<TRequest, TResponse>, Task<T>> read, Predicate<T> isLast,
        CancellationToken cancellation = default)
    {
        try
        {
            T result = await StepAsync(read, cancellation).ConfigureAwait(false);
            if (isLast(result))
            {
                Succeeded();
            }

            return result;
        }
        catch (Exception e)
        {
            await FailedAsync(e).ConfigureAwait(false);
            throw;
        }
    }

    private async Task WriteAsync(Func<IClientStreamWriter<TRequest>, Task> write, CancellationToken cancellation)
    {
        try
        {
            await StepAsync(WrittenAsync, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (RpcException { StatusCode: StatusCode.OK } or InvalidOperationException))
        {
            // The two others say that the service has answered early: reading tells how.
            await FailedAsync(e).ConfigureAwait(false);
            throw;
        }

        async Task<bool> WrittenAsync(SentCall<TRequest, TResponse> sent)
        {
            sent.Requests!.WriteOptions = WriteOptions;
            try
            {
                await write(sent.Requests).ConfigureAwait(false);
                return true;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled)
            {
                throw await sent.EndAsync().ConfigureAwait(false) is { StatusCode: not StatusCode.Cancelled } end
                    ? end
                    : e;
            }
        }
    }

    /// <summary>Waits for one step of the channel's call, no longer than the action can commit.</summary>
    private async Task<T> StepAsync<T>(
        Func<SentCall<TRequest, TResponse>, Task<T>> begin, CancellationToken cancellation = default)
    {
        using (_sending.IsCompleted ? default : cancellation.Register(_abandoned.Cancel))
        {
            await _sending.ConfigureAwait(false);
        }

        Task<T> step = begin(Sent);
        try
        {
            return await (step.IsCompleted ? step : _request.WaitAsync(step.WaitAsync, CancellationToken.None))
                .ConfigureAwait(false);
        }
        catch (Exception e) when (!step.IsCompleted)
        {
            _rolledBack = e;
            _ = Optional(step);
            await _abandoned.CancelAsync().ConfigureAwait(false);
            throw;
        }
        catch (Exception e) when (_rolledBack is CcrRefusedException why)
        {
            throw new CcrRefusedException(why.Refusal, e); // another step has cancelled the call, for this reason
        }
    }

    private void Succeeded()
    {
        _cancelling.Unregister();
        _request.Effect.NoteHeader(Sent.GetTrailers().GetValue(OutsideEffect.Header));
        if (Sent.GetTrailers().Get(CallEnd.Trailer) is null)
        {
            throw new CcrRefusedException(_request.SucceededOutside(
                "OK",
                "Every replica of the service needs ServeAs and AddGrpc().AddCcrInterceptor(), and gateways must pass "
                + $"on the metadata {ServiceRequest.GrpcHeader} and the trailer {CallEnd.Trailer}."));
        }

        _request.Accepted();
        _request.Answered();
    }

    /// <exception cref="CcrRefusedException">The failure is a refusal by the service.</exception>
    private async Task FailedAsync(Exception failure)
    {
        _request.Effect.NoteHeader((failure as RpcException)?.Trailers.GetValue(OutsideEffect.Header));
        _request.ReadOverload((failure as RpcException)?.Trailers.GetValue(OverloadSigns.Header));
        _cancelling.Unregister();
        if (_deadline <= DateTime.UtcNow && !(failure is RpcException late && CallEnd.IsAnswer(late.StatusCode)))
        {
            _request.NoteTimeout();
        }

        await _request.WaitForReasonAsync().ConfigureAwait(false);
        switch (failure)
        {
            case RpcException end when CallEnd.RefusalOf(end) is { } why:
                throw _request.Refused(why, _request.ServiceMarks
                    ? await IsMarkedAsync(end).ConfigureAwait(false)
                    : why.Code is not (RefusalCode.NoSuchServer or RefusalCode.Stopping));
            case RpcException end when end.Trailers.GetValue(CallEnd.Trailer) == CallEnd.GivenUp:
            case RpcException answer when CallEnd.IsAnswer(answer.StatusCode) && (!_request.ServiceMarks
                || answer.Trailers.Get(CallEnd.Trailer) is not null
                || await IsMarkedAsync(answer).ConfigureAwait(false)):
                if (failure is RpcException { StatusCode: StatusCode.Unknown or StatusCode.Internal } error)
                {
                    _request.Failed($"the status {error.StatusCode}");
                }

                _request.Answered();
                break;
            case RpcException end:
                int status = CallEnd.HttpStatusOf(end.Status);
                bool isByService = status == 503 && await IsMarkedAsync(end).ConfigureAwait(false);
                _request.Lost(
                    $"ended with {end.StatusCode}",
                    await _request.IsOverloadAsync(status, isByService).ConfigureAwait(false));
                break;
            default:
                _request.Lost($"got no response ({failure.Message})", OverloadSigns.IsTimeout(failure));
                break;
        }
    }

    /// <summary>True when the service made this end outside the handler: a refusal, or the 401 of middleware.</summary>
    private async Task<bool> IsMarkedAsync(RpcException end)
    {
        string? mark = end.Trailers.GetValue(ResponseMarks.Header);
        if (mark is null && _sent?.Headers is { } headers)
        {
            await ((Task)headers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // the call has ended
            mark = headers.IsCompletedSuccessfully
                ? (await headers.ConfigureAwait(false)).GetValue(ResponseMarks.Header)
                : null;
        }

        return ResponseMarks.KindOf(mark) != ResponseKind.Unknown;
    }
}
