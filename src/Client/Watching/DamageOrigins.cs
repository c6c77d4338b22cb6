using Ccr.Protocol.Names;

namespace Ccr.Client.Watching;

/// <summary>
/// The route and trace of the last transactions whose branches did not end as decided. Recovery may find damage long
/// after the request, and an operator has to find the data to repair.
/// </summary>
internal static class DamageOrigins
{
    private const int OriginsMax = 256, RouteMax = 100;

    private static readonly Queue<(LogIdentity Log, AtomicActionId Action, string Text)> Origins = [];

    public static void Add(LogIdentity log, TransactionWatch? watch)
    {
        string text = (watch?.Route is { } route ? $" Route: {route[..Math.Min(route.Length, RouteMax)]}." : "")
            + (watch?.TraceId is { } trace ? $" Trace: {trace}." : "");
        if (text.Length > 0 && watch!.Id is { } action)
        {
            lock (Origins)
            {
                _ = Origins.Count == OriginsMax && Origins.TryDequeue(out _);
                Origins.Enqueue((log, action, text));
            }
        }
    }

    /// <summary>The route and the trace ID, as text to append to a damage report. Empty if neither is known.</summary>
    public static string Of(LogIdentity log, AtomicActionId action)
    {
        lock (Origins)
        {
            return Origins.LastOrDefault(one => one.Log == log && one.Action.Equals(action)).Text ?? "";
        }
    }
}
