using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Messaging;

/// <summary>The state of one consumer. Its own health check and the health report both show it.</summary>
internal sealed record ConsumerStatus(string Queue, string ErrorQueue)
{
    public bool IsSubscribed { get; init; }

    /// <summary>Why the consumer waits. Null while it works.</summary>
    public string? WhyWaiting { get; init; }

    public long WaitingMs { get; init; }

    /// <summary>The length of the error queue. Null if it is unknown.</summary>
    public long? Parked { get; init; }

    /// <summary>Why the error queue was not counted, although the consumer is subscribed.</summary>
    public string? WhyNotCounted { get; init; }

    public long Duplicates { get; init; }

    /// <summary>The IDs of the messages whose handlers were given up, and still run.</summary>
    public IReadOnlyList<string> Hung { get; init; } = [];

    public IEnumerable<HealthProblem> Problems()
    {
        string subject = $"The consumer of {Queue}";
        if (WhyWaiting is not null || !IsSubscribed)
        {
            yield return ProblemTable.ConsumerWaiting.Of(
                Queue, WhyWaiting is null ? $"{subject} is not connected." : $"{subject} waits. {WhyWaiting}", "",
                WaitingMs);
        }
        else if (WhyNotCounted is not null)
        {
            yield return Problem(ProblemTable.CheckFailed, $"{subject} cannot be checked. {WhyNotCounted}");
        }

        if (Hung is [string first, ..])
        {
            yield return Problem(
                ProblemTable.HandlerHung,
                $"{subject} has handlers that outlive their transactions: {Hung.Count}. One has the message "
                + $"{Printable.Of(first)}.", Hung.Count);
        }

        if (Parked is > 0 and long parked)
        {
            yield return Problem(
                ProblemTable.MessagesParked, $"The error queue {ErrorQueue} has messages: {parked}.", parked);
        }
    }

    public void Report(HealthFindings findings)
    {
        findings.Read(ReadingNames.ConsumerSubscribed, Queue, IsSubscribed && WhyWaiting is null ? 1 : 0);
        findings.Read(ReadingNames.ConsumerDuplicates, Queue, Duplicates);
        if (Parked is { } parked)
        {
            findings.Read(ReadingNames.ConsumerParked, Queue, parked);
        }

        foreach (HealthProblem problem in Problems())
        {
            findings.Add(problem);
        }
    }

    private HealthProblem Problem(ProblemRow row, string cause, long count = 1) =>
        row.Of(Queue, cause, "") with { Count = count };
}
