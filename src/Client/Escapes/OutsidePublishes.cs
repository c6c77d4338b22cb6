using System.Diagnostics;

namespace Ccr.Client.Escapes;

/// <summary>
/// Sees the messages that a transaction publishes with RabbitMQ's own client. They count as requests. The client asks
/// its listeners before it sends, and this one creates no span.
/// </summary>
internal static class OutsidePublishes
{
    public const string Source = "RabbitMQ.Client.Publisher";

    /// <summary>Starts to listen, for the rest of the process.</summary>
    public static void Watch() => ActivitySource.AddActivityListener(new ActivityListener
    {
        ShouldListenTo = static source => source.Name == Source,
        Sample = static (ref _) =>
        {
            OutsideRequests.Note("RabbitMQ", static application =>
                $"The application {application} has published a message with RabbitMQ's client, which a rollback "
                + "cannot undo. Send it through the outbox, or from AfterCommit. If it may be repeated, publish it in "
                + "a TransactionScope with Suppress.");
            return ActivitySamplingResult.None;
        },
    });
}
