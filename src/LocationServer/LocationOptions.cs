using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.LocationServer;

/// <summary>How a node's Location Server is set up.</summary>
internal sealed class LocationOptions
{
    /// <summary>The node's name.</summary>
    public string Node { get; set; } = "";

    /// <summary>The node's data directory.</summary>
    public string Data { get; set; } = "";

    /// <summary>Who else may use the Location Server's socket, and for what (SEM-23).</summary>
    public AccessOptions Access { get; set; } = new();

    /// <summary>The address and port for other nodes. Only loopback works without certificates.</summary>
    public string Listen { get; set; } = "127.0.0.1:0";

    /// <summary>The host name or address that other nodes connect to. The default is the listening address.</summary>
    public string? Host { get; set; }

    /// <summary>The port that other nodes connect to, behind a port mapping. 0 means the listening port.</summary>
    public int AnnouncedPort { get; set; }

    /// <summary>The initial addresses of other nodes' Location Servers.</summary>
    public Dictionary<string, string> Peers { get; } = new(StringComparer.Ordinal);

    /// <summary>How long another node's answer is cached.</summary>
    public int CacheMs { get; set; } = 5_000;

    /// <summary>How long "not found" is cached.</summary>
    public int RefusalCacheMs { get; set; } = 500;

    /// <summary>For this time after a start, no Server is reported as nonexistent.</summary>
    public int SettleMs { get; set; } = 3_000;

    /// <summary>How long a lookup waits for the slowest node.</summary>
    public int LookUpMs { get; set; } = 1_000;

    /// <summary>For a node in a cluster. A field, because the binder takes a property for a setting.</summary>
    internal PlaceDirectoryFactory? Cluster;

    /// <summary>What is wrong with these options, in a sentence that says what to do; null when nothing is.</summary>
    public string? Complaint()
    {
        if (!NodeName.TryParse(Node, out _))
        {
            return $"'{Node}' is not a node name: use 1 to {Limits.NodeNameOctetsMax} characters of a-z, 0-9 and '-'.";
        }

        if (string.IsNullOrWhiteSpace(Data))
        {
            return "The node has no data directory: name one with --data DIRECTORY.";
        }

        if (Access.Complaint() is { } wrong)
        {
            return wrong;
        }

        if (AnnouncedPort is < 0 or > ushort.MaxValue)
        {
            return $"{AnnouncedPort} is not a valid AnnouncedPort: use 1 to 65535, or 0 for the listening port.";
        }

        if (CacheMs < 0 || RefusalCacheMs < 0 || SettleMs < 0 || LookUpMs < 1)
        {
            return "CacheMs, RefusalCacheMs and SettleMs must be 0 or more, and LookUpMs must be 1 or more.";
        }

        foreach ((string peer, string address) in Peers)
        {
            if (peer.Any(char.IsUpper) && NodeName.TryParse(peer.ToLowerInvariant(), out NodeName meant))
            {
                return $"'{peer}={address}' is not a valid peer: node names are lower case, so write {meant}.";
            }

            if (!NodeName.TryParse(peer, out _) || !HasPort(address))
            {
                return $"'{peer}={address}' is not a valid peer: write NAME=HOST:PORT, for example "
                    + "osaka=127.0.0.1:7412.";
            }
        }

        return Peers.Count > Limits.LocationPeersMax
            ? $"{Peers.Count} peers are configured, and the limit is {Limits.LocationPeersMax}."
            : null;
    }

    private static bool HasPort(string address)
    {
        int colon = address.LastIndexOf(':');
        return colon > 0 && ushort.TryParse(address.AsSpan(colon + 1), out ushort port) && port > 0;
    }
}
