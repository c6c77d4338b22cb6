using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Sessions;

/// <summary>A Server that transactions have not found.</summary>
/// <param name="Name">Its name, or <see cref="KnownServers.LocationServer"/>.</param>
/// <param name="Node">Where it was last found. None if that is unknown.</param>
/// <param name="SinceMs">The time of the first failure.</param>
/// <param name="LastMs">The time of the last failure.</param>
/// <param name="Error">The last failure's message.</param>
internal sealed record MissedServer(string Name, NodeName Node, long SinceMs, long LastMs, string Error);

/// <summary>
/// Remembers where Servers were found, and which of them transactions now fail on. A name that was never found is a
/// program's mistake, and no problem of the node.
/// </summary>
internal sealed class KnownServers(TimeProvider time)
{
    /// <summary>Stands for this node's Location Server. No Server has this name.</summary>
    public const string LocationServer = "";

    private const int FoundMax = 10_000, MissedMax = 100;

    /// <summary>A Server that no transaction has wanted for so long may have been removed on purpose.</summary>
    private const int MissedForMs = 120_000;

    private const int LookAgainMs = 2_000, SameFailureMs = 15_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Sighting> _found = new(StringComparer.Ordinal);
    private readonly Dictionary<string, MissedServer> _missed = new(StringComparer.Ordinal);
    private long _lookedAtMs;

    /// <param name="server">The Server's name.</param>
    /// <param name="node">Its node.</param>
    /// <param name="hasFailedThere">
    /// True if a transaction has just failed at that node. A dead Server is still found until its lease ends.
    /// </param>
    public void Found(string server, NodeName node, bool hasFailedThere = false)
    {
        lock (_lock)
        {
            if (_found.Count >= FoundMax)
            {
                _found.Clear();
            }

            long now = time.NowMs();
            _found[server] = new(node, hasFailedThere ? FailingSince(server, now) : null, now);
            _missed.Remove(server);
        }
    }

    /// <param name="server">The Server that a transaction has not found.</param>
    /// <param name="error">The transaction's error.</param>
    /// <param name="hasExisted">True if it counts even if this manager has never found it.</param>
    public void Failed(string server, string error, bool hasExisted)
    {
        lock (_lock)
        {
            long now = time.NowMs();
            if (_missed.TryGetValue(server, out MissedServer? known))
            {
                _missed[server] = known with { LastMs = now, Error = error };
            }
            else if ((_found.TryGetValue(server, out Sighting? seen) || hasExisted) && _missed.Count < MissedMax)
            {
                _missed[server] = new(server, seen?.Node ?? default, FailingSince(server, now), now, error);
            }
        }
    }

    /// <summary>Ends the report of a Server that will not come back.</summary>
    public void Forget(string server)
    {
        lock (_lock)
        {
            _found.Remove(server);
            _missed.Remove(server);
        }
    }

    public string[] NamesAt(NodeName node)
    {
        lock (_lock)
        {
            return [.. _found.Where(one => one.Value.Node == node).Select(one => one.Key)];
        }
    }

    /// <summary>The Servers that transactions have lately failed on.</summary>
    public MissedServer[] Missed()
    {
        lock (_lock)
        {
            long oldest = time.NowMs() - MissedForMs;
            _missed.Values.Where(one => one.LastMs < oldest).ToList().ForEach(one => _missed.Remove(one.Name));
            return [.. _missed.Values];
        }
    }

    /// <summary>The missed Servers, if it is time to see whether they are back.</summary>
    public string[] ToLookUp()
    {
        lock (_lock)
        {
            if (_missed.Count == 0 || time.NowMs() - _lookedAtMs < LookAgainMs)
            {
                return [];
            }

            _lookedAtMs = time.NowMs();
            return [.. Missed().Select(one => one.Name).Where(name => name != LocationServer)];
        }
    }

    private long FailingSince(string server, long nowMs) =>
        _found.GetValueOrDefault(server) is { FailingSinceMs: { } since } seen && nowMs - seen.AtMs < SameFailureMs
            ? since
            : nowMs;

    private sealed record Sighting(NodeName Node, long? FailingSinceMs, long AtMs);
}
