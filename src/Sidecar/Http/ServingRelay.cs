using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Sidecar;

/// <summary>
/// Passes the service's requests to the program. A request in a transaction gets a token, which ends with its response.
/// </summary>
internal sealed class ServingRelay(CcrRuntime ccr, OpenAttempts attempts, Uri program) : IDisposable
{
    private static readonly UriCreationOptions Unchanged =
        new() { DangerousDisablePathAndQueryCanonicalization = true };

    private readonly HttpMessageInvoker _client = new(HttpMessages.NewHandler());
    private readonly string _program = program.AbsoluteUri.TrimEnd('/');

    /// <summary>The path and the query as they were sent, if that is safe to append to another address.</summary>
    public static string TargetOf(HttpRequest request) =>
        request.HttpContext.Features.Get<IHttpRequestFeature>()?.RawTarget is ['/', ..] raw
        && !raw.Contains("/.", StringComparison.Ordinal) && !raw.Contains("/%2e", StringComparison.OrdinalIgnoreCase)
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

        try
        {
            using HttpResponseMessage response =
                CcrAmbient.Branch is null ? await PassAsync(http) : await JoinAsync(http);
            await HttpMessages.RespondAsync(http, response);
        }
        catch (Exception e) when (!http.Response.HasStarted && !http.RequestAborted.IsCancellationRequested)
        {
            http.Response.Clear();
            await HttpMessages.RespondAsync(
                http,
                e is HttpRequestException ? StatusCodes.Status502BadGateway : StatusCodes.Status500InternalServerError,
                TransientErrors.MessageOf(e));
        }
    }

    public void Dispose() => _client.Dispose();

    private async Task<HttpResponseMessage> PassAsync(HttpContext http)
    {
        bool hasBody = http.Features.Get<IHttpRequestBodyDetectionFeature>() is not { CanHaveBody: false };
        return await _client.SendAsync(
            RequestOf(http, hasBody ? new StreamContent(http.Request.Body) : new ByteArrayContent([])),
            http.RequestAborted);
    }

    private async Task<HttpResponseMessage> JoinAsync(HttpContext http)
    {
        using HttpRequestMessage request =
            RequestOf(http, new ByteArrayContent(await HttpMessages.ReadBodyAsync(http)));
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
            (Attempt attempt, response) = await attempts.RunAsync(one => SendAsync(request, one, cancellation));
            Judge(response, attempt, HttpMessages.IsRead(http.Request));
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
        catch (HttpRequestException e) when (e.HttpRequestError != HttpRequestError.ConfigurationLimitExceeded)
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
}
