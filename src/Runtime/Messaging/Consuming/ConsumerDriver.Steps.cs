using System.Diagnostics;
using Ccr.Client;
using Ccr.Messaging;
using Ccr.Protocol;

namespace Ccr.Runtime.Messaging.Consuming;

/// <content>The I/O of each step. A step reports its own failure as an event, and returns the next step.</content>
internal sealed partial class ConsumerDriver<TMessage>
{
    private const string WhySpare = "The queue was too full for a copy of this returned message. Requeue it: the inbox "
        + "drops it if the original was handled.";

    private static readonly TimeSpan BrokerTimeout = TimeSpan.FromSeconds(10);

    private static string WhyParked(Held held, Exception? error) => held.Tally.Verdict switch
    {
        ParkReason.Crashes when held.Crashes == ConsumerNotes.IsParked =>
            "It is a copy of a message that was parked before.",
        ParkReason.Crashes =>
            $"The process has ended {ConsumerMachine.NotedCrashesMax + 1} times while it had this message.",
        _ when error is null => held.Delivery.WhyNoId,
        _ => $"{error.GetType().Name}: {ErrorText.Of(error)}",
    };

    private Task<ConsumerStep?> DoAsync(ConsumerStep step) => (step.Kind, step.Message) switch
    {
        (StepKind.Run, Held held) => RunAsync(held),
        (StepKind.Acknowledge, Held held) => AcknowledgeAsync(held),
        (StepKind.CountCrashes, Held held) => CountCrashesAsync(held),
        (StepKind.Park, Held held) => ParkAsync(held),
        (StepKind.Copy, Held held) => CopyAsync(held),
        (StepKind.ReportFailure, Held held) => Task.FromResult(ReportFailure(held)),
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
        IQueueSession<TMessage>? session = null;
        try
        {
            session = _session = _createSession();
            if (session is IAlarmSource alarms)
            {
                alarms.Alarmed += alarm => Notify(IfCurrent(session, machine => machine.Alarmed(alarm)));
            }

            await session.OpenAsync(
                delivery => Notify(IfCurrent(session, machine => machine.Delivered(new Held(delivery)))),
                why => Notify(IfCurrent(session, machine => machine.Lost(why))), _stopping.Token)
                .ConfigureAwait(false);

            // Only an abort interrupts the subscribing, because the broker may already deliver.
            await session.SubscribeAsync(_aborting.Token).ConfigureAwait(false);
            return Report(IfCurrent(session, machine => machine.Subscribed()), null);
        }
        catch (Exception e)
        {
            return Report(IfCurrent(session, machine => machine.Lost(ErrorText.Of(e))), e);
        }
    }

    private async Task<ConsumerStep?> ChangeSubscriptionAsync(bool ends)
    {
        if (_session is not { } session)
        {
            return null; // the channel was lost after the machine's request
        }

        using CancellationTokenSource timeout = new(BrokerTimeout, Time);
        try
        {
            await (ends ? session.UnsubscribeAsync(timeout.Token) : session.SubscribeAsync(timeout.Token))
                .ConfigureAwait(false);
            return Report(
                IfCurrent(session, ends ? machine => machine.Unsubscribed() : machine => machine.Subscribed()), null);
        }
        catch (Exception e)
        {
            return Report(IfCurrent(session, machine => machine.Lost(ErrorText.Of(e))), e);
        }
    }

    /// <summary>The client can raise the events of a closed channel late.</summary>
    private Action<ConsumerMachine> IfCurrent(IQueueSession<TMessage>? session, Action<ConsumerMachine> report) =>
        machine =>
        {
            if (_session == session)
            {
                report(machine);
            }
        };

    private async Task<ConsumerStep?> CloseAsync()
    {
        try
        {
            if (_session is { } session)
            {
                await session.DisposeAsync().ConfigureAwait(false);
            }
        }
        catch (Exception)
        {
            // The broker returns the messages of a broken session by itself.
        }

        lock (_lock)
        {
            _session = null;
        }

        return Report(machine => machine.Closed(NowMs), null);
    }

    private async Task<ConsumerStep?> FinishAsync()
    {
        if (_timer is not null)
        {
            await _timer.DisposeAsync().ConfigureAwait(false);
        }

        _ccr.Consumers.Remove(this);
        _finished.SetResult();
        return null;
    }

    private async Task<ConsumerStep?> CountCrashesAsync(Held held)
    {
        int crashes = await _run.Notes.CountCrashesAsync(held.Id, _aborting.Token).ConfigureAwait(false);
        if (crashes is > 0 and not ConsumerNotes.IsParked && !held.IsCopied) // the copy reports its crashes
        {
            ConsumerLog.MessageCrashed(Logger, Printable.Of(held.Id), _options.Queue, crashes);
        }

        return Report(machine => machine.Counted(held, crashes), null);
    }

    private async Task<ConsumerStep?> RunAsync(Held held)
    {
        if (held.Copies is { IsRequeued: true })
        {
            await _run.Notes.ForgetCrashesAsync(held.Id).ConfigureAwait(false);
        }

        AttemptResult result;
        using (Activity? span = MessageSpans.StartHandling(_options.Queue, held.Delivery.Headers))
        {
            result = await (held.IsRedelivered
                ? _run.RunNotedAsync(held, HandleAsync, Entered, _aborting.Token)
                : _run.RunAsync(held.Id, HandleAsync, Entered, _aborting.Token)).ConfigureAwait(false);
            if (result.Error is not null)
            {
                span?.SetStatus(ActivityStatusCode.Error, result.Error.Message);
            }
        }

        if (result.End == AttemptEnd.Duplicate)
        {
            ConsumerLog.DuplicateDropped(Logger, Printable.Of(held.Id), _options.Queue);
        }
        else if (result.Abandoned is { } run)
        {
            ConsumerLog.HandlerHung(Logger, Printable.Of(held.Id), _options.Queue, result.Error!.Message);
            _ = WatchHungAsync(held.Id, run);
        }

        return Report(machine => machine.Ended(held, result, NowMs), result.Error);

        Task HandleAsync(CancellationToken cancel) => _handle(held.Delivery.Message, cancel);

        void Entered() => Notify(machine => machine.Entered(held, _run.IsPooled));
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

    private ConsumerStep? ReportFailure(Held held)
    {
        ConsumerLog.HandlerFailed(Logger, Printable.Of(held.Id), _options.Queue, held.Tally.LastError!);
        return null;
    }

    private async Task<ConsumerStep?> AcknowledgeAsync(Held held)
    {
        try
        {
            await held.Delivery.AcknowledgeAsync().ConfigureAwait(false);
            return Report(machine => machine.Settled(held), null);
        }
        catch (Exception e)
        {
            return Report(
                machine =>
                {
                    if (!held.IsReturned)
                    {
                        machine.Lost(ErrorText.Of(e));
                    }

                    machine.Settled(held);
                },
                e);
        }
    }

    private async Task<ConsumerStep?> ParkAsync(Held held)
    {
        Exception? error = held.Delivery.IdError ?? held.Tally.LastError;
        string why = WhyParked(held, error);
        try
        {
            // There is no timeout, because a broker may still take a blocked publish when its alarm ends.
            await held.Delivery.ParkAsync(why, _aborting.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            string reason = $"A message cannot be moved to {_options.ErrorQueue}: {ErrorText.Of(e)}";
            return Report(machine => machine.NotParked(held, reason, NowMs), e);
        }

        ConsumerLog.MessageParked(Logger, Printable.Of(held.Id), _options.ErrorQueue, Printable.Of(why), error);
        if (held.Crashes > 0 || held.Tally.Verdict == ParkReason.Crashes)
        {
            await _run.Notes.ForgetCrashesAsync(held.Id).ConfigureAwait(false);
        }

        // Only an ordered consumer handles a message whose copy stays in the queue.
        if (_options.Concurrency == 1 && held is { Copies.MayHaveCopy: true, Id: not "" })
        {
            await _run.Notes.NoteParkedAsync(held.Id).ConfigureAwait(false);
        }

        return Report(machine => machine.Parked(held), null);
    }

    private async Task<ConsumerStep?> CopyAsync(Held held)
    {
        using CancellationTokenSource timeout = new(BrokerTimeout, Time);
        Task copy = held.Copies!.CopyAsync(timeout.Token);
        await copy.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (copy.IsCompletedSuccessfully && held.Copies.Returns > 1) // each crash or outage causes one return
        {
            ConsumerLog.MessageCopied(Logger, Printable.Of(held.Id), _options.Queue, held.Copies.Returns);
        }

        if (copy.IsFaulted && held.Tally.Verdict is null)
        {
            // The queue is full, and the broker may drop the original at its next return.
            await held.Delivery.ParkAsync(WhySpare, timeout.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return Report(machine => machine.Copied(held, copy.IsCompletedSuccessfully), null);
    }

    /// <summary>A delivery as the machine sees it.</summary>
    private sealed class Held : HeldMessage
    {
        public Held(QueueDelivery<TMessage> delivery)
            : base(delivery.Id)
        {
            (Delivery, IsRedelivered) = (delivery, delivery.IsRedelivered);
            NeedsCopy = Copies is { NeedsCopy: true };
        }

        public QueueDelivery<TMessage> Delivery { get; }

        public ILimitedDelivery? Copies => Delivery as ILimitedDelivery;
    }
}
