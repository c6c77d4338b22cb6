using System.Diagnostics;
using Ccr.Client;
using Ccr.Protocol;

namespace Ccr.Messaging;

/// <content>The I/O of each step. A step reports its own failure as an event, and returns the next step.</content>
internal sealed partial class ConsumerDriver
{
    private const string WhySpare = "The queue was too full for a copy of this returned message. Requeue it: the inbox "
        + "drops it if the original was handled.";

    private static readonly TimeSpan BrokerTimeout = TimeSpan.FromSeconds(10);

    private static string WhyParked(QueueDelivery delivery, Exception? error) => delivery.Tally.Verdict switch
    {
        ParkReason.Crashes when delivery.Crashes == ConsumerNotes.IsParked =>
            "It is a copy of a message that was parked before.",
        ParkReason.Crashes =>
            $"The process has ended {ConsumerMachine.NotedCrashesMax + 1} times while it had this message.",
        _ when error is null => "It has no message_id, which the inbox needs. Set that property, or IdOf.",
        _ => $"{error.GetType().Name}: {BrokerConnection.Describe(error)}",
    };

    private Task<ConsumerStep?> DoAsync(ConsumerStep step) => (step.Kind, step.Message) switch
    {
        (StepKind.Run, QueueDelivery delivery) => RunAsync(delivery),
        (StepKind.Acknowledge, QueueDelivery delivery) => AcknowledgeAsync(delivery),
        (StepKind.CountCrashes, QueueDelivery delivery) => CountCrashesAsync(delivery),
        (StepKind.Park, QueueDelivery delivery) => ParkAsync(delivery),
        (StepKind.Copy, QueueDelivery delivery) => CopyAsync(delivery),
        (StepKind.ReportFailure, QueueDelivery delivery) => Task.FromResult(ReportFailure(delivery)),
        (StepKind.Probe, _) => ProbeAsync(step.Needs!),
        (StepKind.Subscribe, _) => SubscribeAsync(),
        (StepKind.Resubscribe, _) => ChangeSubscriptionAsync(ends: false),
        (StepKind.Unsubscribe, _) => ChangeSubscriptionAsync(ends: true),
        (StepKind.Close, _) => CloseAsync(),
        _ => FinishAsync(),
    };

    private async Task<ConsumerStep?> ProbeAsync(Need[] needs)
    {
        Outage? outage = await _run.Probe.BeforeAsync(needs, _stopping.Token).ConfigureAwait(false);
        return Report(machine => machine.Probed(outage, NowMs), null);
    }

    private async Task<ConsumerStep?> SubscribeAsync()
    {
        QueueSession session = new(_options);
        lock (_lock)
        {
            _session = session;
        }

        try
        {
            await session.OpenAsync(
                delivery => Notify(IfCurrent(session, machine => machine.Delivered(delivery))),
                why => Notify(IfCurrent(session, machine => machine.Lost(why))),
                alarm => Notify(IfCurrent(session, machine => machine.Alarmed(alarm))), _stopping.Token)
                .ConfigureAwait(false);

            // Only an abort interrupts the subscribing, because the broker may already deliver.
            await session.SubscribeAsync(_aborting.Token).ConfigureAwait(false);
            return Report(IfCurrent(session, machine => machine.Subscribed()), null);
        }
        catch (Exception e)
        {
            return Report(IfCurrent(session, machine => machine.Lost(BrokerConnection.Describe(e))), e);
        }
    }

    private async Task<ConsumerStep?> ChangeSubscriptionAsync(bool ends)
    {
        if (_session is not { } session)
        {
            return null; // the channel was lost after the machine's request
        }

        using CancellationTokenSource timeout = new(BrokerTimeout);
        try
        {
            await (ends ? session.UnsubscribeAsync(timeout.Token) : session.SubscribeAsync(timeout.Token))
                .ConfigureAwait(false);
            return Report(
                IfCurrent(session, ends ? machine => machine.Unsubscribed() : machine => machine.Subscribed()), null);
        }
        catch (Exception e)
        {
            return Report(IfCurrent(session, machine => machine.Lost(BrokerConnection.Describe(e))), e);
        }
    }

    /// <summary>The client can raise the events of a closed channel late.</summary>
    private Action<ConsumerMachine> IfCurrent(QueueSession session, Action<ConsumerMachine> report) => machine =>
    {
        if (_session == session)
        {
            report(machine);
        }
    };

    private async Task<ConsumerStep?> CloseAsync()
    {
        await _session!.DisposeAsync().ConfigureAwait(false);
        lock (_lock)
        {
            _session = null;
        }

        return Report(machine => machine.Closed(NowMs), null);
    }

    private async Task<ConsumerStep?> FinishAsync()
    {
        await (_timer?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        _ccr.Consumers.Remove(this);
        _finished.SetResult();
        return null;
    }

    private async Task<ConsumerStep?> CountCrashesAsync(QueueDelivery delivery)
    {
        int crashes = await _run.Notes.CountCrashesAsync(delivery.Id, _aborting.Token).ConfigureAwait(false);
        if (crashes is > 0 and not ConsumerNotes.IsParked && !delivery.IsCopied) // the copy reports its crashes
        {
            ConsumerLog.MessageCrashed(Logger, Printable.Of(delivery.Id), _options.Queue, crashes);
        }

        return Report(machine => machine.Counted(delivery, crashes), null);
    }

    private async Task<ConsumerStep?> RunAsync(QueueDelivery delivery)
    {
        await (delivery.Copies.IsRequeued ? _run.Notes.ForgetCrashesAsync(delivery.Id) : Task.CompletedTask)
            .ConfigureAwait(false);
        AttemptResult result;
        using (Activity? span = AmqpMessages.StartHandling(_options.Queue, delivery.Message.Headers))
        {
            result = await (delivery.IsRedelivered
                ? _run.RunNotedAsync(delivery, HandleAsync, Entered, _aborting.Token)
                : _run.RunAsync(delivery.Id, HandleAsync, Entered, _aborting.Token)).ConfigureAwait(false);
            _ = result.Error is null ? null : span?.SetStatus(ActivityStatusCode.Error, result.Error.Message);
        }

        if (result.End == AttemptEnd.Duplicate)
        {
            ConsumerLog.DuplicateDropped(Logger, Printable.Of(delivery.Id), _options.Queue);
        }
        else if (result.Abandoned is { } run)
        {
            ConsumerLog.HandlerHung(Logger, Printable.Of(delivery.Id), _options.Queue, result.Error!.Message);
            _ = WatchHungAsync(delivery.Id, run);
        }

        return Report(machine => machine.Ended(delivery, result, NowMs), result.Error);

        Task HandleAsync(CancellationToken cancel) => _handle(delivery.Message, cancel);

        void Entered() => Notify(machine => machine.Entered(delivery, _run.IsPooled));
    }

    private async Task WatchHungAsync(string id, Task run)
    {
        lock (_lock)
        {
            _hung.Add(id);
        }

        await run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            _hung.Remove(id);
        }
    }

    private ConsumerStep? ReportFailure(QueueDelivery delivery)
    {
        ConsumerLog.HandlerFailed(Logger, Printable.Of(delivery.Id), _options.Queue, delivery.Tally.LastError!);
        return null;
    }

    private async Task<ConsumerStep?> AcknowledgeAsync(QueueDelivery delivery)
    {
        try
        {
            await delivery.AcknowledgeAsync().ConfigureAwait(false);
            return Report(machine => machine.Settled(delivery), null);
        }
        catch (Exception e)
        {
            return Report(
                machine =>
                {
                    if (!delivery.IsReturned)
                    {
                        machine.Lost(BrokerConnection.Describe(e));
                    }

                    machine.Settled(delivery);
                },
                e);
        }
    }

    private async Task<ConsumerStep?> ParkAsync(QueueDelivery delivery)
    {
        Exception? error = delivery.IdError ?? delivery.Tally.LastError;
        string why = WhyParked(delivery, error);

        // There is no timeout, because the broker still takes a blocked publish when its alarm ends.
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(_aborting.Token, delivery.Source.Closing);
        try
        {
            await _errors.ParkAsync(delivery, why, linked.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            string reason = $"A message cannot be moved to {_options.ErrorQueue}: {BrokerConnection.Describe(e)}";
            return Report(machine => machine.NotParked(delivery, reason, NowMs), e);
        }

        ConsumerLog.MessageParked(Logger, Printable.Of(delivery.Id), _options.ErrorQueue, Printable.Of(why), error);
        await (delivery.Crashes > 0 || delivery.Tally.Verdict == ParkReason.Crashes
            ? _run.Notes.ForgetCrashesAsync(delivery.Id)
            : Task.CompletedTask).ConfigureAwait(false);

        // Only an ordered consumer handles a message whose copy stays in the queue. A full frame cannot show that it
        // was requeued, so it would be parked again.
        await (_options.Concurrency == 1 && delivery is { Copies.MayHaveCopy: true, IsFull: false, Id: not "" }
            ? _run.Notes.NoteParkedAsync(delivery.Id)
            : Task.CompletedTask).ConfigureAwait(false);
        return Report(machine => machine.Parked(delivery), null);
    }

    private async Task<ConsumerStep?> CopyAsync(QueueDelivery delivery)
    {
        using CancellationTokenSource timeout = new(BrokerTimeout);
        Task copy = delivery.CopyAsync(_options.Queue, delivery.Copies.Renewed(), timeout.Token);
        await copy.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (copy.IsCompletedSuccessfully && delivery.Copies.Returns > 1) // each crash or outage causes one return
        {
            ConsumerLog.MessageCopied(Logger, Printable.Of(delivery.Id), _options.Queue, delivery.Copies.Returns);
        }

        if (copy.IsFaulted && delivery.Tally.Verdict is null)
        {
            // The queue is full, and the broker may drop the original at its next return.
            await _errors.ParkAsync(delivery, WhySpare, timeout.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return Report(machine => machine.Copied(delivery, copy.IsCompletedSuccessfully), null);
    }
}
