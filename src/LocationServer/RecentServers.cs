using Ccr.Protocol;

namespace Ccr.LocationServer;

/// <summary>
/// The names of a node's Servers, until ten minutes after their registrations have ended. A Server that is listed here
/// and is not registered is "away" (SEM-7).
/// </summary>
internal sealed class RecentServers
{
    public const int AwayMs = 600_000;

    /// <summary>Registered Servers expire last, so the limit drops only names that are away.</summary>
    private const int NamesMax = 2 * Limits.RegistrationsMax;

    private readonly Dictionary<string, long> _expiresMs = new(StringComparer.Ordinal);

    public bool Contains(string server, long nowMs) => _expiresMs.GetValueOrDefault(server, long.MinValue) > nowMs;

    public void Keep(string server, long expiresMs)
    {
        _expiresMs[server] = expiresMs;
        if (_expiresMs.Count > NamesMax)
        {
            _expiresMs.Remove(_expiresMs.MinBy(entry => entry.Value).Key);
        }
    }

    /// <summary>How long each Server would stay away if the node stopped now.</summary>
    public (string Server, long LeftMs)[] List(long nowMs) =>
    [
        .. _expiresMs.Where(entry => entry.Value > nowMs).OrderBy(entry => entry.Key, StringComparer.Ordinal)
            .Select(entry => (entry.Key, Math.Min(entry.Value - nowMs, AwayMs))),
    ];
}
