using Ccr.Client;
using Ccr.Http;
using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar;

/// <summary>Sends the program's request for /SERVICE/PATH to that service, in the transaction of its token.</summary>
internal sealed class CallRelay(IReadOnlyDictionary<string, string> services, OpenAttempts attempts) : IDisposable
{
    private readonly CallLocations _locations = new(services);
    private readonly Dictionary<string, Service> _services = services.ToDictionary(
        one => one.Key,
        one => new Service(
            one.Key, one.Value.TrimEnd('/'), new(new CcrActionHandler(one.Key) { InnerHandler = new OnceHandler() }),
            new(new OnceHandler())),
        StringComparer.OrdinalIgnoreCase);

    public async Task RelayAsync(HttpContext http)
    {
        string? token = http.Request.Headers[HttpMessages.TokenHeader];
        Attempt? attempt = attempts.Find(token);
        HttpResponseMessage? response = null;
        try
        {
            if (attempt is null || !await attempt.TryUseAsync(async () => response = await CallAsync(http, attempt)))
            {
                if (await RefusalOutsideAsync(token, http.RequestAborted) is { } why)
                {
                    await HttpMessages.RespondAsync(http, StatusCodes.Status403Forbidden, why);
                    return;
                }

                response = await SendOutsideAsync(http);
            }
        }
        catch (Exception e)
        {
            // A 4xx would look like the service's own rejection, after which a program may commit.
            await HttpMessages.RespondAsync(
                http, StatusCodes.Status502BadGateway, attempt is { HasTimedOut: true } ? Attempt.TimedOut : e.Message);
            return;
        }

        using (response)
        {
            await HttpMessages.RespondAsync(http, response!, http.RequestAborted);
        }
    }

    public void Dispose()
    {
        foreach (Service service in _services.Values)
        {
            service.Client.Dispose();
            service.Plain.Dispose();
        }
    }

    /// <summary>A late call waits for its token's outcome. After a commit it is an ordinary request.</summary>
    private async Task<string?> RefusalOutsideAsync(string? token, CancellationToken aborted) =>
        token == HttpMessages.NoToken ? null
        : attempts.OutcomeOf(token) is { } outcome ? EndedAttempts.RefusalAfter(await outcome.WaitAsync(aborted))
        : $"A call needs the token of an open transaction in the header {HttpMessages.TokenHeader}, or the word "
            + $"{HttpMessages.NoToken}.";

    /// <summary>A call without the service's response fails the transaction, even if the program goes on.</summary>
    private async Task<HttpResponseMessage> CallAsync(HttpContext http, Attempt attempt)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        CancellationToken undone =
            (TransactionContext.Locate().Join() as TransactionContext.Root)?.Action.State.Undone ?? default;
        using CancellationTokenRegistration closing = attempt.Closing.Register(() =>
        {
            if (undone.IsCancellationRequested && !attempt.HasTimedOut)
            {
                FailureRace.WaitForResponse(stop);
            }
            else
            {
                stop.CancelAfter(TimeSpan.Zero);
            }
        });
        try
        {
            HttpResponseMessage response = await SendAsync(http, attempt, stop.Token);
            if ((int)response.StatusCode >= StatusCodes.Status500InternalServerError
                && TransactionContext.Locate().Request?.Branch is { } branch)
            {
                await FailureRace.WaitForReasonAsync(branch); // it decides whether the first caller retries
            }

            return response;
        }
        catch (OperationCanceledException e) when (stop.IsCancellationRequested)
        {
            throw attempt.Fail(new InvalidOperationException(
                attempt.Stopped.IsCancellationRequested
                    ? attempt.WhyClosed
                    : "The program has not waited for the response to a call.",
                e));
        }
        catch (Exception e)
        {
            attempt.Fail(e);
            throw;
        }
    }

    private async Task<HttpResponseMessage> SendAsync(HttpContext http, Attempt attempt, CancellationToken stop)
    {
        (Service service, Uri address) = TargetOf(http.Request);
        using HeldBody body = await HttpMessages.ReadBodyAsync(http, stop);
        string? fingerprint =
            HttpMessages.IsRead(http.Request) ? null : CallFingerprint.Of(http.Request, address, body);
        if (fingerprint is not null && !attempt.TryAddRequest(fingerprint))
        {
            throw new InvalidOperationException(
                $"The same request was sent to {service.Name} twice, before the first had its response. If that is "
                + "meant, give each an Idempotency-Key.");
        }

        using HttpRequestMessage request = HttpMessages.RequestOf(http.Request, address, body);
        SidecarSpans.PassOn(request);
        HttpResponseMessage response = await HttpMessages.SendAsync(service.Client, request, stop);
        try
        {
            _locations.Rewrite(http.Request, service.Name, address, response);
        }
        catch
        {
            response.Dispose();
            throw;
        }

        if (fingerprint is not null)
        {
            attempt.RemoveRequest(fingerprint);
        }

        attempt.LastError = (int)response.StatusCode >= StatusCodes.Status400BadRequest
            ? HttpMessages.ErrorOf(response, $"The service {service.Name}")
            : null;
        return response;
    }

    private async Task<HttpResponseMessage> SendOutsideAsync(HttpContext http)
    {
        (Service service, Uri address) = TargetOf(http.Request);
        using HeldBody body = await HttpMessages.ReadBodyAsync(http, http.RequestAborted);
        using HttpRequestMessage request = HttpMessages.RequestOf(http.Request, address, body);
        HttpResponseMessage response = await HttpMessages.SendAsync(service.Plain, request, http.RequestAborted);
        _locations.Rewrite(http.Request, service.Name, address, response);
        return response;
    }

    private (Service Service, Uri Address) TargetOf(HttpRequest request)
    {
        if (HttpMessages.WhyUnsupported(request) is { } why)
        {
            throw new NotSupportedException(why);
        }

        string target = RequestTarget.Of(request);
        int end = target.IndexOfAny(['/', '?'], 1) is >= 0 and int found ? found : target.Length;
        return _services.GetValueOrDefault(target[1..end]) is { } service
            ? (service, RequestTarget.At(service.Address, target[end..]))
            : throw new ArgumentException(
                $"The path of a call must begin with a name in Ccr:Services ({string.Join(", ", _services.Keys)}).");
    }

    private sealed record Service(string Name, string Address, HttpMessageInvoker Client, HttpMessageInvoker Plain);
}
