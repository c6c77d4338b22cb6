using System.IO.Pipelines;
using System.Net;
using System.Text.RegularExpressions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Sidecar;

/// <summary>
/// Passes the service's requests to the program. A request in a transaction gets a token, which ends with its response.
/// </summary>
internal sealed partial class ServingRelay(CcrRuntime ccr, OpenAttempts attempts, Uri program) : IDisposable
{
    private static readonly UriCreationOptions Unchanged =
        new() { DangerousDisablePathAndQueryCanonicalization = true };

    private readonly HttpMessageInvoker _client = new(HttpMessages.NewHandler());
    private readonly string _program = program.AbsoluteUri.TrimEnd('/');

    /// <summary>The path and the query as they were sent, if that is safe to append to another address.</summary>
    public static string TargetOf(HttpRequest request) =>
        request.HttpContext.Features.Get<IHttpRequestFeature>()?.RawTarget is ['/', ..] raw
        && !DotSegment().IsMatch(raw)
            ? raw
            : request.GetEncodedPathAndQuery() is ['/', ..] resolved ? resolved : "/";

    public static Uri AddressOf(string root, string target) =>
        new(target is ['/', ..] ? root + target : $"{root}/{target}", in Unchanged);

    public async Task RelayAsync(HttpContext http)
    {
        if (HttpMessages.WhyUnsupported(http.Request) is { } why)
        {
            await HttpMessages.RespondAsync(http, StatusCodes.Status501NotImplemented, why);
            return;
        }

        bool joins = TransactionContext.Request is not null;

        // A rollback cancels RequestAborted. Without a response, the caller would retry whatever the reason.
        try
        {
            using HttpResponseMessage response = joins ? await JoinAsync(http) : await PassAsync(http);
            await HttpMessages.RespondAsync(http, response, joins ? CancellationToken.None : http.RequestAborted);
        }
        catch (Exception e) when (!http.Response.HasStarted)
        {
            http.Response.Clear();
            await HttpMessages.RespondAsync(
                http,
                IsLoss(e) ? StatusCodes.Status502BadGateway : StatusCodes.Status500InternalServerError,
                TransientErrors.MessageOf(e));
        }
        catch (Exception e) when (!joins && (IsLoss(e) || e is OperationCanceledException))
        {
            http.Abort(); // the part that was sent must not look complete
        }
    }

    public void Dispose() => _client.Dispose();

    private static bool IsLoss(Exception error) => error is HttpRequestException or IOException;

    [GeneratedRegex(@"^[^?]*/(\.|%2[eE]){1,2}([/?]|$)")]
    private static partial Regex DotSegment();

    private Task<HttpResponseMessage> PassAsync(HttpContext http) => _client.SendAsync(
        RequestOf(
            http, HttpMessages.HasBody(http) ? new PassedBody(http.Request.BodyReader) : new ByteArrayContent([])),
        http.RequestAborted);

    private async Task<HttpResponseMessage> JoinAsync(HttpContext http)
    {
        using HttpRequestMessage request =
            RequestOf(http, new ByteArrayContent(await HttpMessages.ReadBodyAsync(http, http.RequestAborted)));
        HttpResponseMessage? response = null;
        try
        {
            // An error that leaves the outer call fails the whole transaction. A 4xx undoes only this request.
            await ccr.RunAsync(
                async outer =>
                {
                    try
                    {
                        await ccr.RunInSavepointAsync(WorkAsync, outer);
                    }
                    catch (RequestRejectedException)
                    {
                        // The caller decides.
                    }
                },
                http.RequestAborted);
        }
        catch (Exception) when ((int?)response?.StatusCode >= StatusCodes.Status500InternalServerError)
        {
            // The program's own response says more than the error.
        }

        return response!;

        async Task WorkAsync(CancellationToken cancellation)
        {
            try
            {
                (Attempt attempt, response) =
                    await attempts.RunAsync(one => SendAsync(request, one, cancellation), cancellation);
                Judge(response, attempt, HttpMessages.IsRead(http.Request));
            }
            catch (Exception e) when (e is not (RequestRejectedException or OperationCanceledException))
            {
                // The first reason counts. After a further call, the savepoint reports only that it cannot be undone.
                RefusalCode code = TransientErrors.IsConflict(e) ? RefusalCode.Deadlock : RefusalCode.Resource;
                TransactionContext.Entered!.ForbidCommit(
                    new(code, $"A request to {ccr.Setup.Settings.ServeAs} failed: {TransientErrors.MessageOf(e)}"), e);
                throw;
            }
        }
    }

    private async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, Attempt attempt, CancellationToken cancellation)
    {
        request.Headers.Add(HttpMessages.TokenHeader, attempt.Token);
        try
        {
            return await HttpMessages.SendAsync(_client, request, cancellation);
        }
        catch (Exception e) when (IsLoss(e))
        {
            // The program has died or is restarting. The caller retries in a new transaction, as for any lost service.
            TransientErrors.Mark(e);
            throw;
        }
    }

    /// <summary>Throws unless the request's work is to stay.</summary>
    private static void Judge(HttpResponseMessage response, Attempt attempt, bool isRead)
    {
        if ((int)response.StatusCode >= StatusCodes.Status500InternalServerError)
        {
            throw attempt.Cause ?? HttpMessages.ErrorOf(response, "The program");
        }

        attempt.ThrowIfFailed();
        if ((int)response.StatusCode >= StatusCodes.Status400BadRequest)
        {
            throw new RequestRejectedException();
        }

        attempt.ThrowUnlessComplete();
        if (!attempt.IsUsed && !isRead && !response.Headers.Contains(HttpMessages.TokenHeader))
        {
            Refusal why = new(RefusalCode.EffectOutside,
                "The service's handler has not used its token, and may have committed on its own. Check its data. A "
                + $"handler that writes nothing must return the header {HttpMessages.TokenHeader}.");
            TransactionContext.Entered!.ForbidCommit(why);
            throw new CcrRefusedException(why);
        }
    }

    private HttpRequestMessage RequestOf(HttpContext http, HttpContent content)
    {
        HttpRequestMessage request =
            HttpMessages.RequestOf(http.Request, AddressOf(_program, TargetOf(http.Request)), content);
        _ = http.Request.Host.HasValue && request.Headers.TryAddWithoutValidation("Host", http.Request.Host.Value);
        if (http.Connection.RemoteIpAddress is { } caller)
        {
            request.Headers.TryAddWithoutValidation("X-Forwarded-For", caller.ToString());
        }

        return request;
    }

    private sealed class RequestRejectedException : Exception;

    /// <summary>Sends each piece of a body at once. StreamContent would leave it in HttpClient's buffer.</summary>
    private sealed class PassedBody(PipeReader body) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
            body.CopyToAsync(PipeWriter.Create(stream), cancellationToken);

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
