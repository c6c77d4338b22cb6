using System.Collections.Concurrent;

namespace Ccr.Transport;

/// <summary>
/// Ends the connections of those who are not trusted any more, whichever end had opened them: what a handshake has
/// judged is judged again when the certificates of its folder change. One for the process; it rests while nobody is
/// connected.
/// </summary>
internal static class TrustWatch
{
    private static readonly ConcurrentDictionary<TlsCarrier, NodeCredentials> s_connected = new();
    private static readonly Dictionary<string, string> s_judged = new(StringComparer.Ordinal);
    private static readonly Lock s_lock = new();
    private static readonly Timer s_timer = new(static _ => Look(), null, Timeout.Infinite, Timeout.Infinite);

    /// <summary>From now on the carrier ends when its peer is not trusted in this folder any more.</summary>
    internal static void Add(TlsCarrier carrier, NodeCredentials own)
    {
        lock (s_lock)
        {
            if (s_connected.IsEmpty)
            {
                s_timer.Change(TransportLimits.TrustJudgedEvery, TransportLimits.TrustJudgedEvery);
            }

            s_connected[carrier] = own;
            s_judged.Remove(own.Directory); // trust may have gone while they greeted each other
        }
    }

    /// <summary>It has ended.</summary>
    internal static void Remove(TlsCarrier carrier) => s_connected.TryRemove(carrier, out _);

    private static void Look()
    {
        List<TlsCarrier> withdrawn = [];
        lock (s_lock)
        {
            if (s_connected.IsEmpty)
            {
                s_timer.Change(Timeout.Infinite, Timeout.Infinite);
                s_judged.Clear();
                return;
            }

            foreach (var one in s_connected.GroupBy(pair => pair.Value.Directory))
            {
                if (Changed(one.First().Value) is { } trusted)
                {
                    withdrawn.AddRange(
                        one.Select(pair => pair.Key)
                            .Where(carrier => !trusted.IsSupersetOf(carrier.Anchor.Split(' '))));
                }
            }
        }

        foreach (TlsCarrier carrier in withdrawn)
        {
            carrier.Withdraw();
        }
    }

    /// <summary>
    /// Whom the folder trusts; null: nothing has changed, or it cannot be read now, which ends nobody's connection.
    /// </summary>
    private static HashSet<string>? Changed(NodeCredentials own)
    {
        try
        {
            if (own.TrustState() is not { } state || s_judged.GetValueOrDefault(own.Directory) == state)
            {
                return null;
            }

            HashSet<string> trusted = own.Anchors();
            s_judged[own.Directory] = state;
            return trusted;
        }
        catch (Exception passing) when (passing is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
