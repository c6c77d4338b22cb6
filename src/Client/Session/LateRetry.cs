using Polly;

namespace Ccr.Client;

/// <summary>Builds a retry pipeline only after a failure, so that a normal start does not JIT-compile Polly.</summary>
internal static class LateRetry
{
    /// <summary>
    /// Runs the attempt. If it fails, the pipeline gets that failure as the result of its own first attempt.
    /// </summary>
    public static async Task RunAsync(
        Func<CancellationToken, Task> attempt, Func<ResiliencePipeline> pipeline, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        Task first = attempt(cancellation);
        await first.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!first.IsCompletedSuccessfully)
        {
            await RetryAsync(first, attempt, pipeline(), cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The overload for an attempt that returns a result.</summary>
    public static async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> attempt, Func<ResiliencePipeline> pipeline, CancellationToken cancellation)
    {
        Task<T>? last = null;
        await RunAsync(Task (cancel) => last = attempt(cancel), pipeline, cancellation).ConfigureAwait(false);
        return await last!.ConfigureAwait(false);
    }

    private static Task RetryAsync(
        Task failed, Func<CancellationToken, Task> attempt, ResiliencePipeline pipeline, CancellationToken cancellation)
    {
        int attempts = 0;
        return pipeline.ExecuteAsync(cancel => new ValueTask(attempts++ == 0 ? failed : attempt(cancel)), cancellation)
            .AsTask();
    }
}
