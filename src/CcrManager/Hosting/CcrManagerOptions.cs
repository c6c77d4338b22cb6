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

    /// <summary>The node's name: 1 to 24 characters of a-z, 0-9 and '-'. It stays for the life of the log.</summary>
    public string Node { get; set; } = "";

    /// <summary>The node's directory: sockets, log, peers, trace.</summary>
    public string Data { get; set; } = "";

    /// <summary>
    /// Where to listen for peers: "ADDRESS:PORT", "osi:ADDRESS:PORT", or both with a comma between them. Other
    /// interfaces than loopback need certificates.
    /// </summary>
    public string Listen { get; set; } = "127.0.0.1:0";

    /// <summary>
    /// The name or address under which other nodes reach this machine; null: the address that is listened on.
    /// </summary>
    public string? Host { get; set; }

    /// <summary>Who else may use the manager's socket, and for what.</summary>
    public AccessOptions Access { get; set; } = new();

    /// <summary>How many lanes; 0: one for each processor. At most 256.</summary>
    public int Lanes { get; set; }

    /// <summary>The initial peers, from name to HOST:PORT. More are discovered through them.</summary>
    public Dictionary<string, string> Peers { get; } = new(StringComparer.Ordinal);

    /// <summary>The programs that speak only standard CCR, by name.</summary>
    public Dictionary<string, PartnerOptions> Partners { get; } = new(StringComparer.Ordinal);

    /// <summary>The object identifier above Ccr's application context and abstract syntaxes.</summary>
    public string OsiArc { get; set; } = Osi.OsiIdentifiers.DefaultArc;

    /// <summary>An OSI association that was idle for this long is released.</summary>
    public int OsiIdleMs { get; set; } = 30_000;

    /// <summary>The limit for OSI associations with one node or partner, in each direction.</summary>
    public int OsiAssociationsMax { get; set; } = 2_000;

    /// <summary>The maximum size of the log on disk, in bytes.</summary>
    public long LogLimitBytes { get; set; } = 256L << 20;

    /// <summary>
    /// Accept a data directory in memory, where nothing survives the machine: for tests and benchmarks.
    /// </summary>
    public bool AllowVolatileDirectory { get; set; }

    /// <summary>The default timeout of a transaction.</summary>
    public int ActionTimeoutMs { get; set; } = 60_000;

    /// <summary>The timeout for beginning a branch at a Server or at another node.</summary>
    public int BeginTimeoutMs { get; set; } = 10_000;

    /// <summary>Prepare that is not answered by then counts as no.</summary>
    public int VoteTimeoutMs { get; set; } = 30_000;

    /// <summary>
    /// An application branch that its owner has not ended so long after the decision is ended by its database's Server.
    /// </summary>
    public int OwnerTimeoutMs { get; set; } = 15_000;

    /// <summary>First wait between two tries of recovery; it doubles.</summary>
    public int RecoverBackoffMsMin { get; set; } = 1_000;

    /// <summary>Longest wait between two tries of recovery.</summary>
    public int RecoverBackoffMsMax { get; set; } = 60_000;

    /// <summary>How long an outcome is kept for a Client that has not acknowledged it.</summary>
    public long OutcomeRetentionMs { get; set; } = 24L * 60 * 60 * 1000;

    /// <summary>Commits in one phase if a transaction has only one Server, on this node.</summary>
    public bool OnePhaseLocally { get; set; } = true;

    /// <summary>Clients and Servers in the manager's own process reach it through memory, past the socket.</summary>
    public bool TakesOwnProcess { get; set; } = true;

    /// <summary>A session or link that has not said hello by then is closed.</summary>
    public int HelloTimeoutMs { get; set; } = 5_000;

    /// <summary>
    /// The timeout after which a Client that has begun no transaction is disconnected. It may reconnect.
    /// </summary>
    public int OpenTimeoutMs { get; set; } = 600_000;

    /// <summary>How long a question where a Server is may wait for the Location Server.</summary>
    public int LocateTimeoutMs { get; set; } = 3_000;

    /// <summary>How long one attempt to open a link may take, the hellos included.</summary>
    public int ConnectTimeoutMs { get; set; } = 3_000;

    /// <summary>How often an attempt to open a link is repeated before it counts as failed.</summary>
    public int ConnectRetries { get; set; } = 3;

    /// <summary>First wait between two attempts to open a link; it doubles, with jitter.</summary>
    public int ConnectRetryDelayMs { get; set; } = 50;

    /// <summary>Longest wait between two attempts to find a known node again.</summary>
    public int ReconnectMsMax { get; set; } = 5_000;

    /// <summary>A link that was silent for so long is pinged.</summary>
    public int PingIntervalMs { get; set; } = 5_000;

    /// <summary>A link that was silent for so long is closed.</summary>
    public int PingTimeoutMs { get; set; } = 15_000;

    /// <summary>How long a clean stop waits for transactions to end.</summary>
    public int StopTimeoutMs { get; set; } = 5_000;

    /// <summary>How long a trace waits for other nodes.</summary>
    public int TraceTimeoutMs { get; set; } = 2_000;

    /// <summary>Record events for sequence charts.</summary>
    public bool Trace { get; set; } = true;

    /// <summary>Octets that recorded events may have on disk.</summary>
    public long TraceLimitBytes { get; set; } = 32L << 20;

    /// <summary>
    /// What happens after a fatal error. If true, the process exits with a nonzero code. If false, the manager stops
    /// responding, and asks the host to stop.
    /// </summary>
    public bool ExitOnFailure { get; set; }

    /// <summary>For a service and its callers. A field, because the binder takes a property for a setting.</summary>
    internal Replicas.ReplicaNetwork? Network;

    /// <summary>With <see cref="Network"/>: the manager runs the log of another process.</summary>
    internal bool IsAdopted;

    /// <summary>The manager runs a slot of an application.</summary>
    internal bool IsEmbedded;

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
