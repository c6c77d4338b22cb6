using System.Runtime.ExceptionServices;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Http;
using Ccr.Protocol.Messages;
using Grpc.Core;

namespace Ccr.Grpc;

/// <summary>A call that came within an action: lets its handler work in the branch, and judges how it ended.</summary>
internal sealed class IncomingCall<TResponse>(
    CcrService service, ServerCallContext call, CallRecorder<TResponse> recorder, Func<BranchCallContext, Task> handler)
{
    public async Task RunAsync()
    {
        if (TransactionContext.Locate() is WorkPlace.InRequest entered)
        {
            entered.Use();

            // The caller used the handler of HTTP. The middleware has let it in, but takes every gRPC status for 200.
            await HandleAsync(entered.Request.Branch, call.CancellationToken).ConfigureAwait(false);
        }
        else if (await TryRunAsync().ConfigureAwait(false) is { } why)
        {
            throw CallEnd.Of(why);
        }

        if (recorder.Thrown is { } answer)
        {
            ExceptionDispatchInfo.Throw(answer);
        }
    }

    private async Task<Refusal?> TryRunAsync() => Context() switch
    {
        null => CcrService.Unreadable($"The metadata {ServiceRequest.GrpcHeader}"),
        // HTTP lets in callers from before there were proofs; gRPC has none such.
        { Proof: null } guessed => new Refusal(RefusalCode.NotPermitted,
            $"The call does not prove that it belongs to {guessed.Action}: make it with CcrClientInterceptor."),
        { } context => await service.TryRunAsync(context, HandleAsync, recorder, call.CancellationToken)
            .ConfigureAwait(false),
    };

    private RequestContext? Context() =>
        call.RequestHeaders.GetAll(ServiceRequest.GrpcHeader).ToArray() is [{ } only]
        && RequestContext.TryRead(only.ValueBytes, out RequestContext? context)
            ? context
            : null;

    private async Task HandleAsync(BranchContext branch, CancellationToken either)
    {
        TransactionContext.Subordinate request = TransactionContext.Locate().Request!;
        ResponseCallbacks.AddTo(call.GetHttpContext());
        branch.Work.NoteHandler(call.Method);
        branch.Effect.IsAccepted |= call.RequestHeaders.Get(OutsideEffect.AcceptedHeader) is not null;
        try
        {
            await handler(new BranchCallContext(call, recorder.WriteHeadersAsync, either)).ConfigureAwait(false);
        }
        catch (RpcException answer) when (CallEnd.IsAnswer(answer.StatusCode))
        {
            // gRPC's way to say "not found". It is a failure only after a write.
            recorder.Thrown = answer;
            await service.AfterHandledAsync(request, answer, hasFailed: false).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (branch.Stopped.IsCancellationRequested)
        {
            throw CallEnd.Of(service.RolledBack(branch), branch);
        }
        catch (Exception) when (branch.EffectOutside is not null)
        {
            // The handler's error may look transient, so the refusal below replaces it.
        }
        catch (Exception e)
        {
            branch.NoteError(e);
            GiveUp(branch, e);
            throw;
        }
        finally
        {
            if (branch.Effect.HeaderValue is { } effect)
            {
                call.ResponseTrailers.Add(OutsideEffect.Header, effect);
            }
        }

        if (branch.EffectOutside is { } outside)
        {
            throw CallEnd.Of(outside);
        }

        if (CallEnd.IsAnswer(call.Status.StatusCode))
        {
            if (call.Status.StatusCode != StatusCode.OK)
            {
                await service.AfterClientErrorAsync(request, $"{call.Status.StatusCode}").ConfigureAwait(false);
            }

            call.ResponseTrailers.Add(CallEnd.Trailer, CallEnd.Joined);
        }
        else
        {
            GiveUp(branch, new RpcException(call.Status));
        }
    }

    private void GiveUp(BranchContext branch, Exception failure)
    {
        branch.NoteOverload(failure is RpcException { StatusCode: StatusCode.ResourceExhausted } ? service.Name : null);
        CallEnd.AddOverload(call.ResponseTrailers, OverloadSigns.ValueOf(branch));
        branch.Refuse(service.Failed(failure));
        call.ResponseTrailers.Add(CallEnd.Trailer, CallEnd.GivenUp);
    }
}
