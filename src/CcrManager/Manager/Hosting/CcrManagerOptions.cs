using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager;

/// <summary>
/// What an operator may set of a CCR Manager: the configuration section "Ccr". Times in milliseconds.
/// </summary>
public sealed class CcrManagerOptions
{
    /// <summary>The configuration section.</summary>
    public const string Section = "Ccr";

    /// <summary>
    /// The node's name: 1 to 24 characters of a-z, 0-9 and <c>-</c>. It is stored in the log, and cannot be changed.
    /// </summary>
    public string Node { get; set; } = "";

    /// <summary>The node's data directory.</summary>
    public string Data { get; set; } = "";

    /// <summary>
    /// The address and port for other nodes. Port 0 selects a free port. <c>osi:HOST:PORT</c> selects the OSI stack,
    /// and a comma separates both. Only loopback works without certificates.
    /// </summary>
    public string Listen { get; set; } = "127.0.0.1:0";

    /// <summary>The host name or address that other nodes connect to. The default is the listening address.</summary>
    public string? Host { get; set; }

    /// <summary>The port that other nodes connect to, behind a port mapping. 0 means the listening port.</summary>
    public int AnnouncedPort { get; set; }

    /// <summary>The permissions of other users.</summary>
    public AccessOptions Access { get; set; } = new();

    /// <summary>The number of event loops. 0 means one for each CPU. At most 256.</summary>
    public int Lanes { get; set; }

    /// <summary>The initial peers, from name to <c>HOST:PORT</c>. The node learns of others from them.</summary>
    public Dictionary<string, string> Peers { get; } = new(StringComparer.Ordinal);

    /// <summary>The programs that speak only standard CCR, by name.</summary>
    public Dictionary<string, PartnerOptions> Partners { get; } = new(StringComparer.Ordinal);

    /// <summary>The root of Ccr's OSI object identifiers. Both ends need the same.</summary>
    public string OsiArc { get; set; } = Osi.OsiIdentifiers.DefaultArc;

    /// <summary>An OSI association that was idle for this long is released.</summary>
    public int OsiIdleMs { get; set; } = 30_000;

    /// <summary>The limit of OSI associations with one node or partner, in each direction. At most 8,000.</summary>
    public int OsiAssociationsMax { get; set; } = 2_000;

    /// <summary>The size of a log in a directory. Near the limit, new transactions are rejected.</summary>
    public long LogLimitBytes { get; set; } = 256L << 20;

    /// <summary>Accepts a log on tmpfs, or in a container without a volume. For tests only.</summary>
    public bool AllowVolatileDirectory { get; set; }

    /// <summary>The default timeout of a transaction.</summary>
    public int ActionTimeoutMs { get; set; } = 60_000;

    /// <summary>The timeout for beginning a branch at a Server or at another node.</summary>
    public int BeginTimeoutMs { get; set; } = 10_000;

    /// <summary>How long a Server or node may take to prepare a branch.</summary>
    public int VoteTimeoutMs { get; set; } = 30_000;

    /// <summary>How long an application may take to finish its database branches after the decision.</summary>
    public int OwnerTimeoutMs { get; set; } = 15_000;

    /// <summary>The first delay between recovery attempts. It doubles each time.</summary>
    public int RecoverBackoffMsMin { get; set; } = 1_000;

    /// <summary>The longest delay between recovery attempts.</summary>
    public int RecoverBackoffMsMax { get; set; } = 60_000;

    /// <summary>How long an outcome is kept for a Client that has not acknowledged it.</summary>
    public long OutcomeRetentionMs { get; set; } = 24L * 60 * 60 * 1000;

    /// <summary>Commits in one phase if a transaction has only one Server, on this node.</summary>
    public bool OnePhaseLocally { get; set; } = true;

    /// <summary>Clients and Servers in the manager's process connect through memory, not through the socket.</summary>
    public bool TakesOwnProcess { get; set; } = true;

    /// <summary>A new connection that sends nothing for this long is closed.</summary>
    public int HelloTimeoutMs { get; set; } = 5_000;

    /// <summary>A Client that begins no transaction for this long is disconnected.</summary>
    public int OpenTimeoutMs { get; set; } = 600_000;

    /// <summary>How long to wait for the Location Server.</summary>
    public int LocateTimeoutMs { get; set; } = 3_000;

    /// <summary>The timeout of one attempt to connect to a node.</summary>
    public int ConnectTimeoutMs { get; set; } = 3_000;

    /// <summary>How often an attempt to connect is repeated.</summary>
    public int ConnectRetries { get; set; } = 3;

    /// <summary>The first delay between attempts to connect.</summary>
    public int ConnectRetryDelayMs { get; set; } = 50;

    /// <summary>The longest delay before reconnecting to a lost node.</summary>
    public int ReconnectMsMax { get; set; } = 5_000;

    /// <summary>A connection that is silent for this long is pinged.</summary>
    public int PingIntervalMs { get; set; } = 5_000;

    /// <summary>A connection that is silent for this long is closed.</summary>
    public int PingTimeoutMs { get; set; } = 15_000;

    /// <summary>How long a clean stop waits for transactions to end.</summary>
    public int StopTimeoutMs { get; set; } = 5_000;

    /// <summary>How long <c>ccrctl trace</c> waits for other nodes.</summary>
    public int TraceTimeoutMs { get; set; } = 2_000;

    /// <summary>Records messages for <c>ccrctl trace</c>.</summary>
    public bool Trace { get; set; } = true;

    /// <summary>The disk space for recorded messages.</summary>
    public long TraceLimitBytes { get; set; } = 32L << 20;

    /// <summary>
    /// Ends the process after a fatal error, instead of asking the host to stop. The service turns it on.
    /// </summary>
    public bool ExitOnFailure { get; set; }

    /// <summary>For a service and its callers. A field, because the binder takes a property for a setting.</summary>
    internal Replicas.ReplicaNetwork? Network;

    /// <summary>With <see cref="Network"/>: the manager runs the log of another process.</summary>
    internal bool IsAdopted;

    /// <summary>The manager runs a slot of an application.</summary>
    internal bool IsEmbedded;

    /// <summary>Everything that takes part is in the container of the log, so no transaction outlives it.</summary>
    internal bool IsContained;

    /// <summary>For a node in a cluster.</summary>
    internal Func<IManagerRunner>? Runner;

    /// <summary>The same settings for another node's log.</summary>
    internal CcrManagerOptions CopyFor(string node, string data)
    {
        CcrManagerOptions copy = (CcrManagerOptions)MemberwiseClone();
        (copy.Node, copy.Data, copy.IsAdopted) = (node, data, true);
        return copy;
    }

    /// <summary>The configured peers by name; what is no peer is left out (validation has said so).</summary>
    internal Dictionary<NodeName, string> PeerAddresses()
    {
        Dictionary<NodeName, string> addresses = [];
        foreach ((string name, string address) in Peers)
        {
            if (NodeName.TryParse(name, out NodeName node))
            {
                addresses[node] = address;
            }
        }

        return addresses;
    }
}
