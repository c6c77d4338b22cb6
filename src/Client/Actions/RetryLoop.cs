using System.Runtime.CompilerServices;
using Polly;
using Polly.Retry;

namespace Ccr.Client;

/// <summary>Repeats a transaction with exponential backoff and jitter, for CcrRetry and for RunAsync.</summary>
internal static class RetryLoop
{
    private static readonly ConditionalWeakTable<CcrRetryOptions, ResiliencePipeline<bool>> Pipelines = [];

    /// <summary>Returns when an attempt asks for no retry, or none is left. An exception is never retried.</summary>
    /// <param name="attempt">Gets the number of earlier attempts. Returns true to ask for another one.</param>
    /// <param name="options">The number of retries, and their delays.</param>
    /// <param name="cancellation">Cancels a delay. It never replaces the result of the last attempt.</param>
    public static async Task RunAsync(
        Func<int, ValueTask<bool>> attempt, CcrRetryOptions options, CancellationToken cancellation)
    {
        int attempts = 0;
        bool isFinal = false;
        try
        {
            await Pipelines.GetValue(options, Build).ExecuteAsync(OnceAsync, cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (isFinal)
        {
            // The transaction may have committed, so the caller needs its outcome.
        }

        async ValueTask<bool> OnceAsync(CancellationToken unused)
        {
            isFinal = !await attempt(attempts++).ConfigureAwait(false);
            return !isFinal;
        }
    }

    private static ResiliencePipeline<bool> Build(CcrRetryOptions options) => options.RetriesMax <= 0
        ? ResiliencePipeline<bool>.Empty
        : new ResiliencePipelineBuilder<bool> { TimeProvider = options.Time }.AddRetry(new RetryStrategyOptions<bool>
        {
            MaxRetryAttempts = options.RetriesMax,
            ShouldHandle = static last => new(last.Outcome is { Result: true }),
            DelayGenerator = last => new(CcrRetry.PauseBefore(last.AttemptNumber + 1, options)),
        }).Build();
}
