using System.Diagnostics;
using Ccr.Protocol;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>
/// Handles each message of a RabbitMQ queue in a Ccr transaction with the inbox, and acknowledges it after the commit.
/// It waits through an outage of a database or of the broker. A message that keeps failing goes to an error queue.
/// </summary>
public sealed class RabbitMqConsumer : IHostedService, IHealthCheck, IAsyncDisposable
{
    /// <summary>A message that was returned so often may be what ends the process.</summary>
    private const int ReturnsMax = 100;

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(500), PauseMax = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(30);

    private readonly RabbitMqConsumerOptions _options;
    private readonly Func<ReceivedMessage, CancellationToken, Task> _handle;
    private readonly InboxRun _run;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new(), _aborting = new();
    private readonly TaskCompletionSource _hasTried = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile BrokerConnection? _connection;
    private string? _whyWaiting;
    private Task? _running;

    /// <summary>Creates a consumer for a program without a host. With a host, call AddRabbitMqConsumer.</summary>
    /// <param name="ccr">A runtime with an inbox.</param>
    /// <param name="options">The broker and the queue.</param>
    /// <param name="handle">Runs in the transaction. It is not called for a duplicate.</param>
    /// <exception cref="InvalidOperationException">The runtime has no inbox.</exception>
    public RabbitMqConsumer(
        CcrRuntime ccr, RabbitMqConsumerOptions options, Func<ReceivedMessage, CancellationToken, Task> handle)
    {
        ArgumentNullException.ThrowIfNull(ccr);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(handle);
        if (string.IsNullOrEmpty(options.ErrorQueue) || options.ErrorQueue == options.Queue)
        {
            throw new ArgumentException("The error queue needs a name of its own.", nameof(options));
        }

        (_options, _handle, _logger) = (options, handle, ccr.Setup.Logger);
        _run = new InboxRun(ccr, options.Name, options.RunOptions);
    }

    /// <summary>Begins to consume. It does not wait for the broker.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        using (ExecutionContext.IsFlowSuppressed() ? null : (IDisposable)ExecutionContext.SuppressFlow())
        {
            _running ??= Task.Run(RunAsync, CancellationToken.None);
        }

        return Task.CompletedTask;
    }

    /// <summary>Lets the running handlers finish, and leaves all other messages in the queue.</summary>
    /// <param name="cancellationToken">Rolls those handlers back instead.</param>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        Task running = _running ?? Task.CompletedTask;
        await running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _aborting.CancelAsync().ConfigureAwait(false);
        await running.WaitAsync(PauseMax, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Stops, and gives the running handlers 30 seconds. Dispose of it before its runtime.</summary>
    public async ValueTask DisposeAsync()
    {
        using CancellationTokenSource late = new(StopTimeout);
        await (_aborting.IsCancellationRequested ? Task.CompletedTask : StopAsync(late.Token)).ConfigureAwait(false);
    }

    /// <summary>Degraded while the consumer waits, and while its error queue has messages.</summary>
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        string subject = $"The consumer of {_options.Queue}";
        try
        {
            await (_running is null ? Task.CompletedTask : _hasTried.Task).WaitAsync(PauseMax, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Volatile.Read(ref _whyWaiting) is { } why)
            {
                return HealthCheckResult.Degraded($"{subject} waits. {why}");
            }

            return _connection is not { } connection ? HealthCheckResult.Degraded($"{subject} is not connected.")
                : await QueueSession.CountAsync(connection, _options.ErrorQueue, cancellationToken)
                    .WaitAsync(PauseMax, cancellationToken).ConfigureAwait(false) is > 0 and uint count
                ? HealthCheckResult.Degraded($"The error queue {_options.ErrorQueue} has messages: {count}.")
                : HealthCheckResult.Healthy();
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            return HealthCheckResult.Degraded($"{subject} cannot be checked. {BrokerConnection.Describe(e)}");
        }
    }

    private static Task PauseAsync(int failures, CancellationToken cancel) => Task.Delay(
        TimeSpan.FromTicks(Math.Min(PauseMin.Ticks << Math.Min(failures, 10), PauseMax.Ticks)), cancel);

    private async Task RunAsync()
    {
        for (int failures = 0; !_stopping.IsCancellationRequested; failures++)
        {
            try
            {
                string why = await ConsumeAsync(() => failures = 0).ConfigureAwait(false);
                Wait(why, null);
            }
            catch (Exception e)
            {
                Wait(BrokerConnection.Describe(e), e);
            }

            _hasTried.TrySetResult();
            await PauseAsync(failures, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns why the subscription has ended.</summary>
    private async Task<string> ConsumeAsync(Action subscribed)
    {
        BrokerConnection connection = await BrokerConnection
            .OpenAsync(_options.Factory, $"Ccr consumer of {_options.Queue}", _stopping.Token).ConfigureAwait(false);
        QueueSession session = new(connection, _options);
        try
        {
            await session.SubscribeAsync(_stopping.Token).ConfigureAwait(false);
            _connection = connection;
            subscribed();
            Work();
            _hasTried.TrySetResult();
            using CancellationTokenSource over =
                CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token, session.Ended);
            await Task.WhenAll(Enumerable.Range(0, _options.Concurrency).Select(_ => Task.Run(() => WorkAsync(over))))
                .ConfigureAwait(false);
            return session.WhyEnded;
        }
        finally
        {
            _connection = null;
            await session.DisposeAsync().ConfigureAwait(false);
            await connection.DisposeAsync().ConfigureAwait(false);
        }

        async Task WorkAsync(CancellationTokenSource over)
        {
            try
            {
                while (!over.IsCancellationRequested)
                {
                    QueueDelivery next = await session.Received.ReadAsync(over.Token).ConfigureAwait(false);
                    await TakeAsync(session, next, over.Token).ConfigureAwait(false);
                }
            }
            catch (Exception) when (over.IsCancellationRequested)
            {
                // The message stays in the queue.
            }
            finally
            {
                await over.CancelAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns when the message is acknowledged. No failure makes it go back to the broker.</summary>
    private async Task TakeAsync(QueueSession session, QueueDelivery delivery, CancellationToken over)
    {
        ReceivedMessage message = delivery.Message;
        if (delivery.AllReturns >= ReturnsMax)
        {
            string often = $"Consumers have ended {ReturnsMax} times while they had it.";
            await ParkAsync(session, delivery, often, null, over).ConfigureAwait(false);
            return;
        }

        Exception? error = null;
        try
        {
            message = _options.IdOf is { } idOf ? message with { Id = idOf(message) ?? "" } : message;
        }
        catch (Exception e)
        {
            (message, error) = (message with { Id = "" }, e);
        }

        HandlingFailure? failure =
            message.Id.Length == 0 ? null : await HandleAsync(message, over).ConfigureAwait(false);
        error ??= failure?.Error;
        if (error is null && message.Id.Length > 0)
        {
            await session.AcknowledgeAsync(delivery).ConfigureAwait(false);
            return;
        }

        string why = error is null ? "It has no message_id, which the inbox needs. Set that property, or IdOf."
            : $"{error.GetType().Name}: {BrokerConnection.Describe(error)}";

        // A stop must not return a message to the queue if its next attempt would repeat an effect.
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(
            failure is { IsFinal: true } ? _aborting.Token : over, session.Ended);
        await ParkAsync(session, delivery with { Message = message }, why, error, limit.Token).ConfigureAwait(false);
    }

    /// <summary>Returns the failure of the last attempt, or null after the commit.</summary>
    private async Task<HandlingFailure?> HandleAsync(ReceivedMessage message, CancellationToken over)
    {
        using Activity? span = AmqpMessages.StartHandling(_options.Queue, message.Headers);
        for ((int attempts, int outages) = (0, 0); ;)
        {
            HandlingFailure? failure = await _run
                .RunAsync(message.Id, cancel => _handle(message, cancel), _aborting.Token).ConfigureAwait(false);
            if (failure is not { IsOutage: true })
            {
                Work();
            }

            if (failure is null)
            {
                return null;
            }

            if (!failure.IsFinal)
            {
                over.ThrowIfCancellationRequested();
            }

            if (failure.IsOutage)
            {
                Wait(BrokerConnection.Describe(failure.Error), failure.Error);
            }
            else if (failure.IsFinal || ++attempts >= _options.AttemptsMax)
            {
                span?.SetStatus(ActivityStatusCode.Error, failure.Error.Message);
                return failure;
            }
            else if (attempts == 1)
            {
                ConsumerLog.HandlerFailed(_logger, Printable.Of(message.Id), _options.Queue, failure.Error);
            }

            await PauseAsync(failure.IsOutage ? outages++ : attempts - 1, over).ConfigureAwait(false);
        }
    }

    private async Task ParkAsync(
        QueueSession session, QueueDelivery delivery, string why, Exception? error, CancellationToken over)
    {
        for (int failures = 0; ; failures++)
        {
            try
            {
                await session.ParkAsync(delivery, why, over).ConfigureAwait(false);
                ConsumerLog.MessageParked(
                    _logger, Printable.Of(delivery.Message.Id), _options.ErrorQueue, Printable.Of(why), error);
                Work();
                return;
            }
            catch (Exception e) when (!over.IsCancellationRequested)
            {
                Wait($"A message cannot be moved to {_options.ErrorQueue}: {BrokerConnection.Describe(e)}", e);
                await PauseAsync(failures, over).ConfigureAwait(false);
            }
        }
    }

    private void Wait(string why, Exception? error)
    {
        if (!_stopping.IsCancellationRequested && Interlocked.Exchange(ref _whyWaiting, why) is null)
        {
            ConsumerLog.ConsumerWaits(_logger, _options.Queue, Printable.Of(why), error);
        }
    }

    private void Work()
    {
        if (Volatile.Read(ref _whyWaiting) is not null && Interlocked.Exchange(ref _whyWaiting, null) is not null)
        {
            ConsumerLog.ConsumerWorks(_logger, _options.Queue);
        }
    }
}
