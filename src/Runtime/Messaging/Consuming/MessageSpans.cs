using System.Diagnostics;
using Ccr.Client;
using Ccr.Messaging;

namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>Continues the trace in a message's headers.</summary>
internal static class MessageSpans
{
    public const string TraceParent = "traceparent", TraceState = "tracestate";

    private static readonly ActivitySource Source = new(CcrTelemetry.Name);

    /// <summary>Begins a span in the trace of an outgoing message, if Ccr's activity source has a listener.</summary>
    public static Activity? StartSending(OutboxMessage message) => Source.HasListeners()
        && ParentIn(message.Headers) is { } parent
        ? Source.StartActivity($"send {message.Destination}", ActivityKind.Producer, parent)
        : null;

    /// <summary>Continues the trace of a received message. Without a listener it still passes the trace on.</summary>
    public static Activity? StartHandling(string queue, IReadOnlyDictionary<string, string> headers)
    {
        ActivityContext? parent = ParentIn(headers);
        return Source.StartActivity($"process {queue}", ActivityKind.Consumer, parent ?? default)
            ?? (parent is { } known
                ? new Activity($"process {queue}") { TraceStateString = known.TraceState }
                    .SetParentId(known.TraceId, known.SpanId, known.TraceFlags).Start()
                : null);
    }

    private static ActivityContext? ParentIn(IReadOnlyDictionary<string, string> headers) => ActivityContext.TryParse(
        headers.GetValueOrDefault(TraceParent), headers.GetValueOrDefault(TraceState), isRemote: true,
        out ActivityContext parent) ? parent : null;
}
