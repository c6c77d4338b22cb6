using Ccr.Messaging;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>
/// Handles each message of a broker's queue in a Ccr transaction with the inbox, and acknowledges it after the commit.
/// It waits through an outage of a database or of the broker. A message that keeps failing goes to an error queue.
/// </summary>
/// <typeparam name="TMessage">What the handler gets.</typeparam>
public class QueueConsumer<TMessage> : IHostedService, IHealthCheck, IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(30), AbortTimeout = TimeSpan.FromSeconds(4);

    private readonly ConsumerDriver<TMessage> _driver;

    /// <summary>Creates a consumer for a program without a host. With a host, call AddQueueConsumer.</summary>
    /// <param name="ccr">A runtime with an inbox.</param>
    /// <param name="options">The queue's name, and how its messages are handled.</param>
    /// <param name="createSession">Is called at the start, and after each session's end.</param>
    /// <param name="handle">Runs in the transaction. It is not called for a duplicate.</param>
    /// <exception cref="InvalidOperationException">The runtime has no inbox.</exception>
    public QueueConsumer(
        CcrRuntime ccr, QueueConsumerOptions options, Func<IQueueSession<TMessage>> createSession,
        Func<TMessage, CancellationToken, Task> handle)
    {
        ArgumentNullException.ThrowIfNull(ccr);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(createSession);
        ArgumentNullException.ThrowIfNull(handle);
        _driver = new(ccr, options, createSession, handle);
    }

    /// <summary>Begins to consume. It does not wait for the broker.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        _driver.Start();
        return Task.CompletedTask;
    }

    /// <summary>Finishes the delivered messages, and leaves all others in the queue.</summary>
    /// <param name="cancellationToken">Rolls the running handlers back instead.</param>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _driver.StopAsync(isAborted: false).ConfigureAwait(false);
        await _driver.Finished.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _driver.StopAsync(isAborted: true).ConfigureAwait(false);
        await _driver.Finished.WaitAsync(AbortTimeout, _driver.Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Stops, and gives the running handlers 30 seconds. Dispose of it before its runtime.</summary>
    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (!_driver.IsAborted)
        {
            using CancellationTokenSource timeout = new(StopTimeout, _driver.Time);
            await StopAsync(timeout.Token).ConfigureAwait(false);
        }
    }

    /// <summary>Degraded while the consumer waits, a handler hangs, or the error queue has messages.</summary>
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        ConsumerStatus status = await _driver.StatusAsync(cancellationToken).ConfigureAwait(false);
        return string.Join(' ', status.Problems().Select(one => one.Cause)) is { Length: > 0 } problems
            ? HealthCheckResult.Degraded(problems)
            : HealthCheckResult.Healthy();
    }
}
