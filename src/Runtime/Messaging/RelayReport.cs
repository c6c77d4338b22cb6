using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>Logs the sender's results, and gives the health check the reason why messages wait.</summary>
internal sealed class RelayReport(Destinations destinations, TimeProvider time, ILogger logger)
{
    /// <summary>How long a TryLater rejection is reported. Such a message is retried well within this time.</summary>
    private const int DelayReportMs = 70_000;

    private volatile string? _senderFailure, _failing, _delay;
    private long _delayedAtMs;

    /// <summary>The latest reason why this process could not send, or null.</summary>
    public string? WhyWaiting => _senderFailure is { } failure ? $"The sender fails: {failure}"
        : _failing ?? (time.NowMs() - Volatile.Read(ref _delayedAtMs) < DelayReportMs ? _delay : null);

    public void Add(Delivered result)
    {
        AddFailures(result);
        if (result.Rejected.Find(one => one.IsTemporary) is { } delayed)
        {
            _delay = $"The broker does not take messages for {Printable.Of(MessageHeaders.RouteOf(delayed.Row))} at "
                + $"the moment: {Printable.Clause(delayed.Why)}";
            Volatile.Write(ref _delayedAtMs, time.NowMs());
        }

        if (result.Rejected.FindAll(one => one.Row.Attempts == 0) is [var first, ..] rejected)
        {
            MessagingLog.MessagesRejected(logger, rejected.Count, Printable.Of(first.Row.Id), Printable.Of(first.Why));
        }

        if (result.Rejected.FindAll(one => one.Attempts == OutboxTable.AttemptsMax) is [var one, ..] dead)
        {
            MessagingLog.DeadLetters(logger, dead.Count, Printable.Of(one.Row.Id), Printable.Of(one.Why));
        }
    }

    private void AddFailures(Delivered result)
    {
        bool hasResponded = result.Confirmed.Count > 0 || result.Rejected.Exists(one => one.Thrown is null);
        Exception? thrown =
            hasResponded ? null : result.Outage ?? result.Rejected.Find(one => one.Row.Attempts == 0)?.Thrown;
        if ((result.Failure ?? thrown) is { } failure)
        {
            bool isNew = _senderFailure is null;
            string reason = _senderFailure = Printable.Clause(failure.Message);
            if (isNew)
            {
                MessagingLog.SenderFailing(logger, reason, failure);
            }
        }
        else if (_senderFailure is not null && hasResponded)
        {
            _senderFailure = null;
            MessagingLog.SenderWorks(logger);
        }

        foreach (Destination one in result.Failing)
        {
            MessagingLog.DestinationFailing(logger, Printable.Of(one.Route), Printable.Clause(one.Why));
        }

        _failing = destinations.AnyFailing is { } any
            ? $"The destination {Printable.Of(any.Route)} fails: {Printable.Clause(any.Why)}"
            : null;
    }
}
