using System.Security.Cryptography;
using Ccr.Client;
using Ccr.Http;
using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar;

/// <summary>Sends the program's request for /SERVICE/PATH to that service, in the transaction of its token.</summary>
internal sealed class CallRelay(IReadOnlyDictionary<string, string> services, OpenAttempts attempts) : IDisposable
{
    private readonly Dictionary<string, Service> _services = services.ToDictionary(
        one => one.Key,
        one => new Service(
            one.Key, one.Value.TrimEnd('/'),
            new(new CcrActionHandler(one.Key) { InnerHandler = HttpMessages.NewHandler() })),
        StringComparer.OrdinalIgnoreCase);

    public async Task RelayAsync(HttpContext http)
    {
        if (attempts.Find(http.Request.Headers[HttpMessages.TokenHeader]) is not { } attempt)
        {
            await HttpMessages.RespondAsync(
                http, StatusCodes.Status403Forbidden,
                $"A call needs the token of an open transaction, in the header {HttpMessages.TokenHeader}.");
            return;
        }

        HttpResponseMessage? response = null;
        try
        {
            await attempt.UseAsync(async () => response = await CallAsync(http, attempt));
        }
        catch (Exception e)
        {
            // A 4xx would look like the service's own rejection, after which a program may commit.
            await HttpMessages.RespondAsync(http, StatusCodes.Status502BadGateway, e.Message);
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
        }
    }

    /// <summary>A call without the service's response fails the transaction, even if the program goes on.</summary>
    private async Task<HttpResponseMessage> CallAsync(HttpContext http, Attempt attempt)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        CancellationToken undone =
            (TransactionContext.Current as TransactionContext.Root)?.Action.State.Undone ?? default;

        // A service's rollback can overtake its error response, which the program should still get.
        using CancellationTokenRegistration closing = attempt.Closing.Register(
            () => stop.CancelAfter(undone.IsCancellationRequested ? ClientLimits.AnswerPatience : TimeSpan.Zero));
        try
        {
            (Service service, Uri address) = TargetOf(http.Request);
            byte[] body = await HttpMessages.ReadBodyAsync(http, stop.Token);

            // The program's HTTP client may repeat a request by itself, and nothing marks the copy.
            if (!HttpMessages.IsRead(http.Request) && !attempt.TryAddRequest(
                $"{http.Request.Method} {address} {Convert.ToHexString(SHA256.HashData(body))} "
                + http.Request.Headers["Idempotency-Key"]))
            {
                throw new InvalidOperationException(
                    $"The same request was sent to {service.Name} twice. If that is meant, give each an "
                    + "Idempotency-Key.");
            }

            using HttpRequestMessage request =
                HttpMessages.RequestOf(http.Request, address, new ByteArrayContent(body));
            HttpResponseMessage response = await HttpMessages.SendAsync(service.Client, request, stop.Token);
            if ((int)response.StatusCode >= StatusCodes.Status400BadRequest)
            {
                attempt.LastError = HttpMessages.ErrorOf(response, $"The service {service.Name}");
            }

            // The response can overtake the managers' reason, which decides whether the first caller retries.
            if ((int)response.StatusCode >= StatusCodes.Status500InternalServerError
                && TransactionContext.Request?.Branch is { } branch)
            {
                await Task.Delay(ClientLimits.AnswerPatience, branch.Stopped)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return response;
        }
        catch (OperationCanceledException e) when (stop.IsCancellationRequested)
        {
            throw attempt.Fail(new InvalidOperationException(
                "The transaction has ended during a call, or the program has not waited for the response.", e));
        }
        catch (Exception e)
        {
            attempt.Fail(e);
            throw;
        }
    }

    private (Service Service, Uri Address) TargetOf(HttpRequest request)
    {
        if (HttpMessages.WhyUnsupported(request) is { } why)
        {
            throw new NotSupportedException(why);
        }

        string target = ServingRelay.TargetOf(request);
        int end = target.IndexOfAny(['/', '?'], 1) is >= 0 and int found ? found : target.Length;
        return _services.GetValueOrDefault(target[1..end]) is { } service
            ? (service, ServingRelay.AddressOf(service.Address, target[end..]))
            : throw new ArgumentException(
                $"The path of a call must begin with a name in Ccr:Services ({string.Join(", ", _services.Keys)}).");
    }

    private sealed record Service(string Name, string Address, HttpMessageInvoker Client);
}
