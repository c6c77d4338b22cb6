using System.Collections.Concurrent;

namespace Ccr.Client.Ending;

/// <summary>
/// The services that have lately declined to let the caller's database decide. A caller that offers it waits for the
/// vote before it prepares, so an offer that is declined costs time.
/// </summary>
internal sealed class DeclinedOffers(TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, long> _declinedAt = new(StringComparer.Ordinal);

    /// <summary>After the pause, one transaction tries again, and the others wait for its result.</summary>
    public bool MayOffer(string service) => !_declinedAt.TryGetValue(service, out long at)
        || (time.GetElapsedTime(at) >= Pause && _declinedAt.TryUpdate(service, time.GetTimestamp(), at));

    public void Note(string service, bool isDeclined)
    {
        if (isDeclined)
        {
            _declinedAt[service] = time.GetTimestamp();
        }
        else if (_declinedAt.ContainsKey(service))
        {
            _declinedAt.TryRemove(service, out _);
        }
    }
}
