using System.Text.RegularExpressions;
using Ccr.Messaging;
using Wolverine;
using Wolverine.Configuration;
using Wolverine.Runtime;
using Wolverine.Transports;
using Wolverine.Transports.Local;

namespace Ccr.Wolverine;

/// <summary>
/// Gives each endpoint a mode in which a crash loses no message, unless the program has chosen BufferedInMemory.
/// Wolverine stores a message in its transaction only if the destination is durable.
/// </summary>
internal sealed partial class DurableEndpoints : IEndpointPolicy
{
    /// <summary>Rejects a message to a listener that has no publishing rule, and so was not made durable.</summary>
    public static void ThrowIfOnlyListener(MessageBus bus, Envelope outgoing)
    {
        if (outgoing is { IsResponse: false, Destination: { } destination }
            && destination.Scheme != TransportConstants.Local
            && bus.Runtime.Endpoints.GetOrBuildSendingAgent(destination).Endpoint is { SendsInline: true } endpoint
            && CanBeDurable(endpoint, bus.Runtime) && !IsOfCurrentBatch(bus, outgoing))
        {
            throw new InvalidOperationException(
                $"The message to {destination} was not sent, because a crash after the commit would lose it. That "
                + "endpoint is a listener of this application, and is not durable. Add a publishing rule for it, or "
                + "give the listener UseDurableInbox().");
        }
    }

    public void Apply(Endpoint endpoint, IWolverineRuntime runtime) => _ = new LastConfiguration(endpoint, runtime);

    private static void SetMode(Endpoint endpoint)
    {
        // A durable inbox would drop an event that another listener of the application has also received.
        bool onlyListens = endpoint is { IsListener: true, Subscriptions.Count: 0 } and not LocalQueue;
        if (onlyListens && endpoint.SendsInline)
        {
            return; // the broker keeps a message until it is handled
        }

        if (endpoint is { IsListener: true, Mode: EndpointMode.Inline })
        {
            endpoint.MaxDegreeOfParallelism = endpoint.ListenerCount; // so that one listener keeps its order
        }

        endpoint.Mode = onlyListens && endpoint.GroupShardingSlotNumber is null
            && endpoint.SupportsMode(EndpointMode.Inline)
            ? EndpointMode.Inline
            : EndpointMode.Durable;
    }

    /// <summary>
    /// False for the reply and control queues of other nodes too. They end with their node, so a stored message would
    /// be sent again forever.
    /// </summary>
    private static bool CanBeDurable(Endpoint endpoint, IWolverineRuntime runtime) =>
        endpoint is { Role: EndpointRole.Application, Uri.Scheme: not "stub" }
        && runtime.Options.Durability.Mode != DurabilityMode.Serverless
        && endpoint.SupportsMode(EndpointMode.Durable) && !QueueOfNode().IsMatch(endpoint.Uri.OriginalString);

    /// <summary>True for a member of a batch that <see cref="HandlerTransaction"/> returns to its listener.</summary>
    private static bool IsOfCurrentBatch(MessageBus bus, Envelope outgoing) => bus.Envelope is { } batch
        && WolverinePrivateApi.MembersOf(batch)?.Any(one => ReferenceEquals(one.Message, outgoing.Message)) == true;

    [GeneratedRegex(@"wolverine[./-](response|control)\b", RegexOptions.IgnoreCase)]
    private static partial Regex QueueOfNode();

    /// <summary>Wolverine applies it after all policies, and after the endpoint's own configuration.</summary>
    private sealed class LastConfiguration : DelayedEndpointConfiguration<Endpoint>
    {
        public LastConfiguration(Endpoint endpoint, IWolverineRuntime runtime)
            : base(endpoint) => add(_ =>
            {
                if (endpoint.Mode != EndpointMode.Durable && CanBeDurable(endpoint, runtime)
                    && !WolverinePrivateApi.HasChosenMemory(endpoint))
                {
                    SetMode(endpoint);
                }
            });
    }
}
