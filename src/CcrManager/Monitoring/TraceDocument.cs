using System.Text.Json.Nodes;
using Ccr.Client.Watching;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using static Ccr.Monitoring.Json;

namespace Ccr.Monitoring;

/// <summary>api/trace: what all nodes, and this application, have recorded of one transaction.</summary>
internal static class TraceDocument
{
    private const int EventsMax = 2_000;

    public static async Task<EndpointResponse> ReadAsync(IConsoleSource source, ActivityRecorder activity, string id)
    {
        if (!AtomicActionId.TryParse(id, out AtomicActionId? action))
        {
            return EndpointResponse.Text(400, "That is not a transaction ID. An example is tokyo:3.42.");
        }

        (Trace? trace, string? error) = await ManagerQuery.AskAsync<Trace, AskTrace>(
            source.Socket, reference => new(reference, action)).ConfigureAwait(false);
        IReadOnlyList<TraceEvent> all = EventOrder.Of([.. trace?.Events ?? [], .. activity.StepsOf(action)]);
        TraceEvent[] events = [.. all.Take(EventsMax)];
        Lifelines? lifelines = events.Length > 0 ? Lifelines.Of(events) : null;
        return Response(new JsonObject
        {
            ["error"] = Text(error),
            ["command"] = trace is { Events.Count: > 0 }
                ? Text(source.Ccrctl($"trace {ShellWord.Quoted(action.ToString())}"))
                : null,
            ["isCut"] = trace is { More: true } || all.Count > EventsMax,
            ["missing"] = List(trace?.Missing, node => Text(node)),
            ["lifelines"] = List(Enumerable.Range(0, lifelines?.Count ?? 0), index => Text(lifelines![index])),
            ["events"] = List(events, one => new JsonObject
            {
                ["ms"] = (one.TimeUs - events[0].TimeUs) / 1000.0,
                ["from"] = lifelines!.EndsOf(one).From,
                ["to"] = lifelines.EndsOf(one).To,
                ["what"] = Text(one.What),
            }),
        });
    }
}
