using Ccr.Client.Watching;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Charts;

/// <summary>Puts the events that several nodes recorded into the order of time.</summary>
internal static class TraceOrder
{
    /// <summary>The events in order of time.</summary>
    public static IReadOnlyList<TraceEvent> Of(IEnumerable<TraceEvent> events) => EventOrder.Of(events);
}
