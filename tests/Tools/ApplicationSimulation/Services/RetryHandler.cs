using Ccr.ApplicationSimulation.World;

namespace Ccr.ApplicationSimulation.Services;

/// <summary>
/// An application's resilience handler. It repeats a request after an error, or when the response is late. With
/// hedging, the late attempt continues beside the next one.
/// </summary>
internal sealed class RetryHandler(Deployment world, bool hedges) : DelegatingHandler
{
    private const int AttemptsMax = 3;

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        using CancellationTokenSource over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        List<Task<HttpResponseMessage>> running = [];
        for (int attempt = 1; ; attempt++)
        {
            bool isLast = attempt == AttemptsMax;
            running.Add(AttemptAsync(request, hedges || isLast ? Timeout.Infinite : 500, over.Token));
            Task[] delay = hedges && !isLast ? [Deployment.PauseAsync(world.Random.Seconds(0.01, 0.5))] : [];
            if (await Task.WhenAny([.. running, .. delay]) is Task<HttpResponseMessage> ended)
            {
                HttpResponseMessage? response = ended.IsCompletedSuccessfully ? await ended : null;
                if (isLast || over.IsCancellationRequested || (int?)response?.StatusCode is < 500 and not (408 or 429))
                {
                    await over.CancelAsync();
                    return await ended;
                }

                response?.Dispose();
                running.Remove(ended);
            }

            world.Transcript.Count(hedges ? "hedged requests" : "retried requests");
        }
    }

    private async Task<HttpResponseMessage> AttemptAsync(
        HttpRequestMessage request, int timeoutMs, CancellationToken cancel)
    {
        HttpRequestMessage copy = new(request.Method, request.RequestUri) { Content = request.Content };
        foreach ((string name, var values) in request.Headers.NonValidated)
        {
            copy.Headers.TryAddWithoutValidation(name, values);
        }

        using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        late.CancelAfter(TimeSpan.FromMilliseconds(timeoutMs));
        return await base.SendAsync(copy, late.Token);
    }
}
