using System.Globalization;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Ccr.Http;

/// <summary>
/// Lets a request that carries the header ccr-action work in the branch that it names. One that does not carry it goes
/// on as it is. A handler that throws, or answers 500 or more, gives the branch up: the whole action is rolled back.
/// </summary>
/// <remarks>
/// A refused request is answered with the reason as text, the refusal code's number in the header ccr-refused, and:
/// <list type="table">
/// <item><term>400</term><description>the header cannot be read</description></item>
/// <item><term>403</term><description>the proof is wrong, or missing where it is asked for</description></item>
/// <item><term>409</term><description>
/// the branch was never begun here (a service that was started again has lost it), is prepared or over; or another
/// request of it takes too long
/// </description></item>
/// <item><term>421</term><description>the request is for another service</description></item>
/// <item><term>503</term><description>the service is starting or stopping</description></item>
/// </list>
/// </remarks>
internal sealed class CcrActionMiddleware(RequestDelegate next, CcrService service)
{
    /// <summary>The header of an answer that says: the request was not worked at; its body says why.</summary>
    public const string RefusedHeader = "ccr-refused";

    /// <summary>Called for each request.</summary>
    public async Task InvokeAsync(HttpContext http)
    {
        ArgumentNullException.ThrowIfNull(http);
        StringValues header = http.Request.Headers[RequestContext.Header];
        if (header.Count == 0)
        {
            await next(http).ConfigureAwait(false);
            return;
        }

        Refusal? why = header.Count == 1 && ActionHeader.ContextOf(http.Request) is { } context
            ? await WorkAsync(http, context).ConfigureAwait(false)
            : CcrService.Unreadable($"The header {RequestContext.Header}");
        if (why is not null)
        {
            await RefuseAsync(http, why).ConfigureAwait(false);
        }
    }

    private async Task<Refusal?> WorkAsync(HttpContext http, RequestContext context)
    {
        CancellationToken aborted = http.RequestAborted;
        AnswerRecorder recorder = new(http);
        ResponseMarker marker = ResponseMarker.Of(http, context, service);
        marker.Recorder = recorder;
        try
        {
            return await service.TryRunAsync(context, HandleAsync, recorder, aborted).ConfigureAwait(false)
                ?? (http.Response.HasStarted ? null : marker.Branch?.EffectOutside);
        }
        catch (OperationCanceledException) when (marker.Branch is { Stopped.IsCancellationRequested: true } entered
            && !aborted.IsCancellationRequested && !http.Response.HasStarted)
        {
            return service.RolledBack(entered);
        }
        finally
        {
            http.RequestAborted = aborted;
        }

        async Task HandleAsync(BranchContext branch, CancellationToken either)
        {
            marker.Branch = branch;
            branch.Effect.IsAccepted |= http.Request.Headers.ContainsKey(OutsideEffect.AcceptedHeader);
            using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(
                context.Request is null ? either : branch.Stopped);
            using CancellationTokenRegistration cut = recorder.StopWhenCut(stop, aborted);
            http.RequestAborted = stop.Token; // what a handler does ends with its branch
            TransactionContext.Subordinate request = TransactionContext.Locate().Request!;
            JoinedEndpoint endpoint = JoinedEndpoint.AddTo(http, request);
            ResponseCallbacks.AddTo(http);
            await next(http).ConfigureAwait(false);
            if ((endpoint.Error ?? http.Features.Get<IExceptionHandlerFeature>()?.Error) is { } error)
            {
                // The application has handled it, and may have answered half-done work with a 4xx.
                bool hasFailed = !request.HasEndpoint || (http.Response.StatusCode >= 500 && !recorder.IsPostponed);
                await service.AfterHandledAsync(request, error, hasFailed).ConfigureAwait(false);
            }

            branch.Work.NoteHandler(http.GetEndpoint()?.DisplayName ?? "");
            if (http.Response.StatusCode >= StatusCodes.Status500InternalServerError && !recorder.IsPostponed)
            {
                branch.NoteOverload(http.Response.StatusCode is 503 or 504 ? service.Name : null);
                branch.Refuse(new Refusal(RefusalCode.Resource,
                    $"A request to {service.Name} was answered with {http.Response.StatusCode}."));
            }
            else if (http.Response.StatusCode is >= 400 and < 500)
            {
                await service.AfterClientErrorAsync(request, $"{http.Response.StatusCode}").ConfigureAwait(false);
            }
        }
    }

    private static int StatusOf(RefusalCode code) => code switch
    {
        RefusalCode.ProtocolError => StatusCodes.Status400BadRequest,
        RefusalCode.NotPermitted => StatusCodes.Status403Forbidden,
        RefusalCode.NoSuchServer => StatusCodes.Status421MisdirectedRequest,
        RefusalCode.Stopping => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status409Conflict,
    };

    internal static async Task RefuseAsync(HttpContext http, Refusal why)
    {
        http.Features.Get<ResponseMarker>()?.Refused = why;
        http.Response.Clear();
        http.Response.StatusCode = StatusOf(why.Code);
        http.Response.Headers[RefusedHeader] = ((int)why.Code).ToString(CultureInfo.InvariantCulture);
        http.Response.ContentType = "text/plain; charset=utf-8";
        await http.Response.WriteAsync(why.Text, http.RequestAborted).ConfigureAwait(false);
    }
}
