using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;
using Ccr.Protocol;
using Ccr.Runtime.Messaging.Consuming;
using Polly.CircuitBreaker;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>Runs a program's handler with the inbox, and judges its failures by the consumer's rules.</summary>
internal sealed class HandlerJobRun(CcrRuntime ccr, JobQueue queue, JobHandler handler) : JobRun(ccr, queue)
{
    /// <summary>Bounds the tallies of messages that another replica may have finished.</summary>
    private const int TalliesMax = 10_000;

    private const int ProbeMsMin = 500, ProbeMsMax = 4_000;

    /// <summary>The name in the inbox belongs to the application, and fits there with any destination.</summary>
    private readonly InboxRun _inbox =
        new(ccr, $"ccr-local-1:{queue.Table.HashOf(handler.Name):x16}", handler.Options.RunOptions);

    private readonly ConcurrentDictionary<long, MessageTally> _tallies = [];
    private readonly ProviderOutages _providers = new(ccr.Setup.Time);

    public override string Lane { get; } = JobTable.LaneOf(handler.Name);

    public override string Subject => handler.Name;

    public override int Concurrency => handler.Options.Concurrency;

    public override string? WhyProviderDown => _providers.Report;

    public override async Task<JobEnd> RunAsync(JobRow row, CancellationToken abort)
    {
        if (row is { Claims: > ConsumerMachine.NotedCrashesMax, Compensates: false })
        {
            return new(DeadLetter(row, row.Attempts, $"The process has ended {row.Claims} times while it had this."));
        }

        if (row.IsRetry && _providers.WhyNoRetry(row.Destination) is { } why)
        {
            return new(Later(row, row.Attempts, why));
        }

        OutboxMessage? message = MessageHeaders.Decode(row);
        string? ofProvider = null;
        using Activity? span = message is null ? null : MessageSpans.StartHandling(handler.Name, message.Headers);
        AttemptResult result =
            await _inbox.RunAdmittedAsync(AdmitAsync, HandleAsync, null, abort).ConfigureAwait(false);
        if (_providers.Note(row.Destination, ofProvider))
        {
            JobLog.LocalHandlerWaits(Ccr.Setup.Logger, Printable.Of(row.Destination), Printable.Of(ofProvider!));
        }

        if (result.Error is not { } error)
        {
            _tallies.TryRemove(row.Seq, out _);
            return JobEnd.Done with { IsDuplicate = result.End == AttemptEnd.Duplicate };
        }

        span?.SetStatus(ActivityStatusCode.Error, error.Message);
        if (result.Abandoned is not null)
        {
            ConsumerLog.HandlerHung(Ccr.Setup.Logger, Printable.Of(row.Id), Printable.Of(Subject), error.Message);
        }

        JobEnd end = result switch
        {
            { End: AttemptEnd.EffectOutside } => new(Count(row, result)),
            _ when abort.IsCancellationRequested => JobEnd.NotTried(row),
            { Outage: { } outage } => JobEnd.NotTried(row) with { Outage = outage },
            { Abandoned: null } when ofProvider is not null => new(Later(row, row.Attempts, ofProvider)),
            _ => new(Count(row, result)),
        };
        return end with { Abandoned = result.Abandoned };

        async ValueTask<bool> AdmitAsync(CancellationToken cancel)
        {
            ofProvider = null;
            return await TryTakeAsync(row, cancel).ConfigureAwait(false)
                && (!row.NeedsInbox || await _inbox.TryAddAsync(row.Id, cancel).ConfigureAwait(false));
        }

        async Task HandleAsync(CancellationToken cancel)
        {
            try
            {
                await handler.Handle(Ccr, message ?? Decode(row), cancel).ConfigureAwait(false);
            }
            catch (Exception e) when (IsOfProvider(e))
            {
                ofProvider = e is OperationCanceledException && cancel.IsCancellationRequested
                    ? "The handler had sent a request, and still waited when its transaction timed out."
                    : Describe(e);
                throw;
            }
        }
    }

    public override async Task AwaitRecoveryAsync(Outage outage, CancellationToken closing)
    {
        JobLog.LocalHandlerWaits(Ccr.Setup.Logger, Printable.Of(Subject), Printable.Of(outage.Why));
        for (int pauseMs = ProbeMsMin; !closing.IsCancellationRequested; pauseMs = Math.Min(2 * pauseMs, ProbeMsMax))
        {
            await Ccr.Setup.Time.DelayAsync(pauseMs, closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (await _inbox.Probe.BeforeAsync([.. outage.Down], closing).ConfigureAwait(false) is null)
            {
                return;
            }
        }
    }

    /// <summary>
    /// True for the error of a server that no probe can check. A timeout counts only after an HTTP request, because it
    /// is otherwise a hang of the handler.
    /// </summary>
    private static bool IsOfProvider(Exception error)
    {
        Exception[] causes = [.. TransientErrors.CausesOf(error)];
        return !Array.Exists(causes, cause => cause is DbException or CcrException)
            && error is not (FileNotFoundException or DirectoryNotFoundException)
            && (Array.Exists(causes, cause => cause is BrokenCircuitException)
                || (SenderCalls.IsOutage(error) && (WorkNeeds.Current is { HasSentRequest: true }
                    || causes[^1] is not (OperationCanceledException or TimeoutException))));
    }

    private JobFailure Count(JobRow row, AttemptResult result)
    {
        if (_tallies.Count > TalliesMax)
        {
            _tallies.Clear();
        }

        MessageTally tally = _tallies.GetOrAdd(row.Seq, static _ => new());
        (tally.Attempts, string why) = (row.Attempts, Describe(result.Error!));
        int pauseMs =
            ConsumerMachine.Count(tally, result, row.Compensates ? int.MaxValue : handler.Options.AttemptsMax);
        if (!row.Compensates && (tally.Verdict is not null || result.End == AttemptEnd.EffectOutside))
        {
            return DeadLetter(row, tally.Attempts, why);
        }

        if (row.Attempts == 0 && tally.Attempts == 1)
        {
            JobLog.LocalHandlerFailed(
                Ccr.Setup.Logger, Printable.Of(row.Destination), Printable.Of(row.Id), result.Error!);
        }

        return row.Compensates && tally.Attempts > row.Attempts
            ? Later(row, tally.Attempts, why)
            : new(row, tally.Attempts, pauseMs, Table.Storable(why, isTemporary: false));
    }

    private JobFailure DeadLetter(JobRow row, int attempts, string why)
    {
        _tallies.TryRemove(row.Seq, out _);
        MessagingLog.DeadLetters(Ccr.Setup.Logger, 1, Printable.Of(row.Id), Printable.Of(why));
        return new(row, attempts, PauseMs: null, Table.Storable(why, isTemporary: false));
    }
}
