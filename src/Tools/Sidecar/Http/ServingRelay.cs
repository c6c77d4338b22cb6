using System.Net;
using System.Runtime.ExceptionServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Sidecar.Messages;
using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar;

/// <summary>
/// Passes a request in a transaction to the service's program. It gets a token, which ends after its response.
/// </summary>
internal sealed class ServingRelay(CcrRuntime ccr, OpenAttempts attempts, ProgramAddress program) : IDisposable
{
    private readonly HttpMessageInvoker _client = new(new OnceHandler());

    /// <summary>Returns true if the request's work is to stay, and false if it is to be undone.</summary>
    /// <exception cref="Exception">The transaction must roll back.</exception>
    public static bool Judge(HttpResponseMessage response, Attempt attempt, bool isRead)
    {
        int status = (int)response.StatusCode;
        if (status >= StatusCodes.Status500InternalServerError)
        {
            throw attempt.Cause ?? HttpMessages.ErrorOf(response, "The program");
        }

        attempt.ThrowIfFailed();

        // After these two redirects, the caller sends the same write again (RFC 9110, 15.4.8).
        if (status >= StatusCodes.Status400BadRequest || (status is 307 or 308 && !isRead))
        {
            return false;
        }

        attempt.ThrowUnlessComplete();
        if (!attempt.IsUsed && !isRead && !response.Headers.Contains(HttpMessages.TokenHeader))
        {
            throw new CcrRefusedException(new Refusal(
                RefusalCode.EffectOutside,
                "The service's handler has not used its token, and may have committed on its own. Check its data. A "
                + $"handler that writes nothing must return the header {HttpMessages.TokenHeader}."));
        }

        return true;
    }

    public async Task RelayAsync(HttpContext http)
    {
        if (HttpMessages.WhyUnsupported(http.Request) is { } why)
        {
            await HttpMessages.RespondAsync(http, StatusCodes.Status501NotImplemented, why);
            return;
        }

        // A rollback cancels RequestAborted. Without a response, the caller would retry whatever the reason.
        try
        {
            using HttpResponseMessage response = await JoinAsync(http);
            await HttpMessages.RespondAsync(http, response, CancellationToken.None);
        }
        catch (Exception e) when (!http.Response.HasStarted)
        {
            http.Response.Clear();
            await HttpMessages.RespondAsync(
                http,
                IsLoss(e) ? StatusCodes.Status502BadGateway : StatusCodes.Status500InternalServerError,
                e is OperationCanceledException or TransactionAbortedException { InnerException: null }
                    ? Attempt.RolledBackAtCaller
                    : TransientErrors.MessageOf(e));
        }
    }

    public void Dispose() => _client.Dispose();

    private static bool IsLoss(Exception error) => error is HttpRequestException or IOException;

    private async Task<HttpRequestMessage> RequestOfAsync(HttpContext http)
    {
        HttpRequestMessage request = HttpMessages.RequestOf(
            http.Request, program.Of(http.Request), await HttpMessages.ReadBodyAsync(http, http.RequestAborted));
        program.Direct(request, http);
        if (http.Request.Headers[MessageDelivery.Header] is [{ } message])
        {
            request.Headers.TryAddWithoutValidation(MessageDelivery.Header, message);
        }

        return request;
    }

    private async Task<HttpResponseMessage> JoinAsync(HttpContext http)
    {
        using HttpRequestMessage request = await RequestOfAsync(http);
        HttpResponseMessage? response = null;
        Exception? reason = null;
        BranchContext branch = TransactionContext.Locate().Request!.Branch;
        RequestOutcome outcome = new(ccr, branch);
        request.Headers.Add(HttpMessages.IdHeader, branch.Action.ToString());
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
                        outcome.Undo();
                        http.Response.Headers[HttpMessages.UndoneHeader] =
                            Uri.EscapeDataString(ccr.Setup.Settings.ServeAs!);
                    }
                },
                http.RequestAborted);
        }
        catch (Exception) when ((int?)response?.StatusCode >= StatusCodes.Status500InternalServerError)
        {
            // The program's own response says more than the error.
        }
        catch (Exception e)
        {
            response?.Dispose();
            ExceptionDispatchInfo.Throw(reason ?? e);
        }

        return response!;

        async Task WorkAsync(CancellationToken cancellation)
        {
            try
            {
                // The response holds memory of the budget, also if the attempt's end fails.
                (Attempt attempt, _) = await attempts.RunAsync(
                    async one => (response = await SendAsync(request, one, cancellation)).StatusCode
                        < HttpStatusCode.InternalServerError,
                    outcome.WatchAsync(), cancellation);
                if (!attempt.IsUsed)
                {
                    SidecarMetrics.UnusedTokens.Add(1);
                }

                if (!Judge(response!, attempt, HttpMessages.IsRead(http.Request)))
                {
                    throw Savepoint.Of(UnitOfWork.Current!)?.Obstacle is null
                        ? new RequestRejectedException()
                        : new InvalidOperationException($"The program responded with {(int)response!.StatusCode} after "
                            + "a further call, which cannot be undone alone.");
                }
            }
            catch (Exception e) when (e is not (RequestRejectedException or OperationCanceledException))
            {
                // The first reason counts. After a further call, the savepoint reports only that it cannot be undone.
                TransactionContext.Locate().Join()!.ForbidCommit(RefusalOf(e), reason = e);
                throw;
            }
        }
    }

    private Refusal RefusalOf(Exception error) =>
        error is CcrRefusedException { Refusal: { Code: RefusalCode.EffectOutside } outside } ? outside : new(
            TransientErrors.IsConflict(error) ? RefusalCode.Deadlock : RefusalCode.Resource,
            $"A request to {ccr.Setup.Settings.ServeAs} failed: {TransientErrors.MessageOf(error)}");

    private async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, Attempt attempt, CancellationToken cancellation)
    {
        request.Headers.Add(HttpMessages.TokenHeader, attempt.Token);
        try
        {
            return await attempts.Workers.SendAsync(
                request.Headers.GetValues(HttpMessages.IdHeader).Last(), attempt,
                stop => HttpMessages.SendAsync(_client, request, stop), cancellation);
        }
        catch (Exception e) when (IsLoss(e))
        {
            // The program has died or is restarting. The caller retries in a new transaction, as for any lost service.
            TransientErrors.Mark(e);
            throw;
        }
    }

    private sealed class RequestRejectedException : Exception;
}
