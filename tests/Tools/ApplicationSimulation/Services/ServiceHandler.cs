using Ccr.ApplicationSimulation.World;
using Microsoft.AspNetCore.Http;

namespace Ccr.ApplicationSimulation.Services;

internal enum Handling
{
    Ordinary,

    /// <summary>It responds with a 4xx after its work. The caller may still commit.</summary>
    Rejects,
    Throws,
    ServerError,

    /// <summary>The work in its RunAsync throws, and it responds with a 4xx.</summary>
    CatchesError,

    /// <summary>It sends its whole response before its work.</summary>
    RespondsEarly,

    /// <summary>It sends its response in two parts, and leaves out the second if the request is aborted.</summary>
    Streams,

    /// <summary>Its response is too long to be kept for a retry.</summary>
    LongResponse,
}

/// <summary>The endpoint of every service. Half of its requests do their work in a RunAsync of their own.</summary>
internal sealed class ServiceHandler(Deployment world, Replica replica, CcrRuntime ccr, ServiceWorkload workload)
{
    /// <summary>The manual's limit for a replica that the balancer no longer routes to.</summary>
    private const long UnroutedUsMax = 5_000_000;

    private Random Random => world.Random;

    public async Task HandleAsync(HttpContext http)
    {
        using StreamReader body = new(http.Request.Body);
        ServiceCall request = world.Ledger.Requests[int.Parse(await body.ReadToEndAsync()) - 1];
        bool isPlain = request.Attempt.Call.IsPlain;
        if (!isPlain && request.Number % 8 == 0 && Random.Chance(0.6))
        {
            world.Transcript.Event(replica.Name, "rate limit", $"{request}");
            http.Response.StatusCode = Random.Pick([429, 429, 503]);
            return;
        }

        if (request.Attempt.Requests[0].SentUs - replica.Host!.UnroutedSinceUs > UnroutedUsMax)
        {
            world.Scheduler.Fail($"Routing: the balancer does not route to {replica.Name}, which has got {request}.");
        }

        if (world is { HasFaults: true, Plan.Services.Overloading: { } how } && replica.Application.Calls is [])
        {
            await FailUnderLoadAsync(http, request, how);
            return;
        }

        Handling handling = isPlain || Random.Chance(0.75) ? default : Random.Pick(world.Plan.Services!.Handlings);
        world.Transcript.Event(replica.Name, $"handler {handling}", $"{request}");
        request.HasOverlapped |= request.Attempt.Requests.Exists(one => one.RunsIn == replica);
        (request.RunsIn, request.RanIn, request.Executions) = (replica, replica, request.Executions + 1);
        try
        {
            await (world is { HasFaults: true, Plan.Services.IsRace: true }
                ? workload.Races.HandleAsync(http, request)
                : RespondAsync(http, request, handling));
        }
        catch (Exception e)
        {
            request.HasFailed = true;
            ReportFailure(request, e);
            if (world.Plan.Services!.Overloading is not null && Random.Chance(0.5))
            {
                http.Response.StatusCode = StatusCodes.Status502BadGateway; // it looks like a lost connection
                return;
            }

            if (handling != Handling.CatchesError)
            {
                throw;
            }

            http.Response.StatusCode = StatusCodes.Status400BadRequest;
        }
        finally
        {
            request.RunsIn = null;
        }
    }

    private void ReportFailure(ServiceCall request, Exception error)
    {
        world.Transcript.Event(replica.Name, "failed handler", $"{request} {error.GetType().Name}: {error.Message}");
        if (!Workload.IsExpected(error) && !replica.Process.IsDead)
        {
            world.Scheduler.Fail($"Exception in {replica.Name}: {error}"); // error middleware would hide it
        }
    }

    private async Task FailUnderLoadAsync(HttpContext http, ServiceCall request, Overloading how)
    {
        world.Transcript.Event(replica.Name, $"overload {how}", $"{request}");
        try
        {
            await (how switch
            {
                Overloading.GivesUp => WorkAsync(request, Handling.Ordinary, http.RequestAborted),
                Overloading.Stalls => Deployment.PauseAsync(2_000 * OverloadCheck.TimeoutMs),
                _ => Task.CompletedTask,
            });
        }
        catch (Exception e)
        {
            ReportFailure(request, e);
            throw;
        }

        http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
    }

    private async Task RespondAsync(HttpContext http, ServiceCall request, Handling handling)
    {
        string text = $"{request} is done".PadRight(handling == Handling.LongResponse ? 66_000 : 0);
        request.Sent = handling == Handling.Rejects ? null : text;
        if (handling == Handling.RespondsEarly)
        {
            http.Response.ContentLength = text.Length;
            await http.Response.WriteAsync(text);
            await Deployment.PauseAsync(Random.Seconds(0, 0.03));
        }

        await WorkAsync(request, handling, Random.Chance(0.8) ? http.RequestAborted : default);
        switch (handling)
        {
            case Handling.Rejects:
                http.Response.StatusCode = Random.Pick([404, 422, 429]);
                break;
            case Handling.ServerError:
                (http.Response.StatusCode, request.HasFailed) = (Random.Pick([500, 503]), true);
                break;
            case Handling.Streams:
                await http.Response.WriteAsync(text[..5]);
                await Deployment.PauseAsync(Random.Seconds(0, 0.1));
                await http.Response.WriteAsync(http.RequestAborted.IsCancellationRequested ? "" : text[5..]);
                break;
            case not Handling.RespondsEarly:
                http.Response.ContentLength = request.Number % 2 == 0 ? text.Length : null;
                await http.Response.WriteAsync(text);
                break;
        }
    }

    private Task WorkAsync(ServiceCall request, Handling handling, CancellationToken aborted)
    {
        bool hasOwnRun = handling == Handling.CatchesError || Random.Chance(0.5);
        world.Transcript.Event(replica.Name, hasOwnRun ? "handler with RunAsync" : "handler without RunAsync");
        return hasOwnRun ? ccr.RunAsync(RunAsync, aborted) : RunAsync(aborted);

        async Task RunAsync(CancellationToken cancel)
        {
            await workload.WorkAsync(request.Attempt, cancel);
            if (handling is Handling.Throws or Handling.CatchesError)
            {
                throw new InvalidOperationException("The handler's work has failed.");
            }
        }
    }
}
