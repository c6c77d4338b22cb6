using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Ccr.Messaging;
using Ccr.Protocol;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>Runs a <see cref="ConsumerMachine"/>: it reports events under one lock, and starts the steps.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token sources have no timer and no wait handle.")]
internal sealed partial class ConsumerDriver<TMessage> : IConsumerSource
{
    /// <summary>How long a health check waits for the first subscription, and for the broker's response.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly CcrRuntime _ccr;
    private readonly QueueConsumerOptions _options;
    private readonly Func<IQueueSession<TMessage>> _createSession;
    private readonly Func<TMessage, CancellationToken, Task> _handle;
    private readonly ConsumerMachine _machine;
    private readonly InboxRun _run;
    private readonly CancellationTokenSource _stopping = new(), _aborting = new();
    private readonly TaskCompletionSource _hasTried = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<string> _hung = [];
    private ITimer? _timer;
    private volatile IQueueSession<TMessage>? _session;
    private long _wakeAtMs = long.MaxValue;
    private long? _waitingSinceMs;

    /// <summary>The last count of the error queue. Its messages stay a problem while they cannot be counted.</summary>
    private long _parked;

    public ConsumerDriver(
        CcrRuntime ccr, QueueConsumerOptions options, Func<IQueueSession<TMessage>> createSession,
        Func<TMessage, CancellationToken, Task> handle)
    {
        (_ccr, _options, _createSession, _handle) = (ccr, options, createSession, handle);
        _run = new InboxRun(ccr, options.Name, options.RunOptions);
        _machine = new ConsumerMachine(options.Concurrency, options.AttemptsMax);
    }

    public Task Finished => _finished.Task;

    public bool IsAborted => _aborting.IsCancellationRequested;

    public TimeProvider Time => _ccr.Setup.Time;

    private ILogger Logger => _ccr.Setup.Logger;

    private long NowMs => Time.NowMs();

    public void Start()
    {
        lock (_lock)
        {
            if (_timer is not null || _stopping.IsCancellationRequested)
            {
                return;
            }

            using (ExecutionContext.IsFlowSuppressed() ? null : (IDisposable)ExecutionContext.SuppressFlow())
            {
                _timer = Time.CreateTimer(
                    _ => Notify(_ => _wakeAtMs = long.MaxValue), null, Timeout.InfiniteTimeSpan,
                    Timeout.InfiniteTimeSpan);
            }

            _ccr.Consumers.Add(this);
        }

        Notify(_ => { });
    }

    /// <summary>Begins the stop. An abort also rolls the running handlers back.</summary>
    public async Task StopAsync(bool isAborted)
    {
        Notify(machine => machine.Stop(isAborted));
        _ccr.Consumers.Remove(this);
        await _stopping.CancelAsync().ConfigureAwait(false);
        if (isAborted)
        {
            await _aborting.CancelAsync().ConfigureAwait(false);
        }
    }

    public async Task<ConsumerStatus> StatusAsync(CancellationToken cancellation)
    {
        if (_timer is not null)
        {
            await _hasTried.Task.WaitAsync(CheckTimeout, Time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        ConsumerStatus status;
        IQueueSession<TMessage>? session;
        lock (_lock)
        {
            session = _machine.IsSubscribed ? _session : null;
            status = new(_options.Queue, _options.ErrorQueue)
            {
                IsSubscribed = _machine.IsSubscribed,
                WhyWaiting = _machine.WhyWaiting,
                WaitingMs = NowMs - _waitingSinceMs ?? 0,
                Duplicates = _machine.Duplicates,
                Hung = [.. _hung],
                Parked = _parked > 0 ? _parked : null,
            };
        }

        try
        {
            return session is null ? status : status with
            {
                Parked = _parked = await session.CountParkedAsync(cancellation)
                    .WaitAsync(CheckTimeout, Time, cancellation).ConfigureAwait(false),
            };
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            return status with { WhyNotCounted = ErrorText.Of(e) };
        }
    }

    private void Notify(Action<ConsumerMachine> report) => Begin(Report(report, null));

    /// <summary>
    /// Starts a step without the execution context. A step must not inherit the transaction of the handler that has
    /// caused it.
    /// </summary>
    private void Begin(ConsumerStep? step)
    {
        if (step is not null)
        {
            ThreadPool.UnsafeQueueUserWorkItem(first => _ = PerformAsync(first), step, preferLocal: false);
        }
    }

    /// <summary>Runs a step, and then each follow-up step that it returns, which saves a thread switch.</summary>
    private async Task PerformAsync(ConsumerStep? step)
    {
        while (step is { } next)
        {
            step = await DoAsync(next).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Reports an event, and starts the steps that follow from it. The last step is returned for the caller to run.
    /// </summary>
    /// <param name="report">Calls the machine.</param>
    /// <param name="error">Is logged if the consumer begins to wait.</param>
    private ConsumerStep? Report(Action<ConsumerMachine> report, Exception? error)
    {
        ConsumerStep? last = null;
        (bool hasChanged, string? why) = (false, null);
        lock (_lock)
        {
            report(_machine);
            long nowMs = NowMs;
            _machine.Advance(nowMs);
            while (_machine.Steps.TryDequeue(out ConsumerStep step))
            {
                Begin(last);
                last = step;
            }

            if (_machine.WakeAtMs < _wakeAtMs)
            {
                _wakeAtMs = _machine.WakeAtMs;
                _timer?.Change(TimeSpan.FromMilliseconds(_wakeAtMs - nowMs), Timeout.InfiniteTimeSpan);
            }

            why = _machine.WhyWaiting;
            hasChanged = (why is null) != (_waitingSinceMs is null);
            _waitingSinceMs = why is null ? null : _waitingSinceMs ?? nowMs;
            if (why is not null || _machine.IsSubscribed)
            {
                _hasTried.TrySetResult();
            }
        }

        if (hasChanged && !_stopping.IsCancellationRequested)
        {
            LogWaiting(why, error);
        }

        return last;
    }

    private void LogWaiting(string? why, Exception? error)
    {
        if (why is null)
        {
            ConsumerLog.ConsumerWorks(Logger, _options.Queue);
        }
        else
        {
            ConsumerLog.ConsumerWaits(Logger, _options.Queue, Printable.Of(why), error);
        }
    }
}
