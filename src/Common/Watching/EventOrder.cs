using Ccr.Protocol.Messages;

namespace Ccr.Client.Watching;

/// <summary>
/// Sorts the events that several nodes have recorded by time. A message that both its sender and its receiver have
/// recorded appears once, at the time of sending.
/// </summary>
internal static class EventOrder
{
    /// <summary>The events in order of time.</summary>
    public static IReadOnlyList<TraceEvent> Of(IEnumerable<TraceEvent> events)
    {
        TraceEvent[] ordered = [.. events.OrderBy(e => e.TimeUs)];
        Dictionary<(string From, string To, string What), int> sent = [];
        List<TraceEvent> kept = [];
        foreach (TraceEvent item in ordered)
        {
            var key = (item.From, item.To, item.What);
            int unmatched = sent.GetValueOrDefault(key);
            if (!BetweenManagers(item))
            {
                kept.Add(item);
            }
            else if (item.From == WirePhrases.ManagerLabel + item.Node)
            {
                sent[key] = unmatched + 1;
                kept.Add(item);
            }
            else if (unmatched > 0)
            {
                sent[key] = unmatched - 1;
            }
            else
            {
                kept.Add(item);
            }
        }

        return kept;
    }

    private static bool BetweenManagers(TraceEvent item) => item.From != item.To
        && item.From.StartsWith(WirePhrases.ManagerLabel, StringComparison.Ordinal)
        && item.To.StartsWith(WirePhrases.ManagerLabel, StringComparison.Ordinal);
}
