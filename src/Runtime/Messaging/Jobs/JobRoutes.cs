using Ccr.Databases.Messages;
using Ccr.Messaging;
using Ccr.Protocol;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>A handler of AddHandler.</summary>
internal sealed record JobHandler(
    string Name, Func<CcrRuntime, OutboxMessage, CancellationToken, Task> Handle, MessageHandlerOptions Options);

/// <summary>Decides whether a message goes to the broker's table, or to which lane of the job queue.</summary>
internal sealed class JobRoutes
{
    public Dictionary<string, JobHandler> Handlers { get; } = [];

    /// <summary>The names of the handlers that any replica of the application has.</summary>
    public HashSet<string> Local { get; } = [];

    public bool HasBroker { get; set; }

    public bool NeedsContainer { get; set; }

    /// <summary>The remedy for an unknown destination.</summary>
    public string Advice { get; set; } = "call AddHandler, or AddLocalDestination if other replicas have the handler.";

    /// <summary>Returns the name of a destination's handler.</summary>
    public Func<string, string> HandlerOf { get; set; } = static destination => destination;

    /// <summary>Returns the message's lane, or null for the broker's table.</summary>
    /// <exception cref="ArgumentException">Nobody would take the message.</exception>
    public string? TargetOf(OutboxMessage message) => (LaneOf(message.Destination), message) switch
    {
        (var lane, { NotBefore: null }) => lane,
        (null, _) => JobTable.DueForBroker,
        (var lane, { Key: null }) => lane,
        _ => JobTable.DueLocally,
    };

    /// <exception cref="ArgumentException">Nobody would take the message.</exception>
    public string TargetOfCompensation(string destination) => LaneOf(destination) ?? JobTable.DueForBroker;

    private string? LaneOf(string destination) =>
        HandlerOf(destination) is var handler && Local.Contains(handler) ? JobTable.LaneOf(handler)
        : HasBroker ? null
        : throw new ArgumentException(
            NearestWord.Sentence(
                $"The destination '{Printable.Of(handler)}' has no handler, and the outbox has no broker", handler,
                [.. Local], Advice));
}
