using System.Net;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Client.Settings;

/// <summary>What a service needs from its embedded manager to work behind a load balancer (ADR 0022).</summary>
internal interface IServiceNetwork
{
    /// <summary>Null where all replicas are on one machine.</summary>
    ApplicationCertificate? Certificate { get; }

    /// <summary>True when the log is in a shared store, through which the replicas find each other.</summary>
    bool HasStore { get; }

    /// <summary>Where the manager's sockets are now. That changes once if the store turns out to be unusable.</summary>
    Func<NodeLayout> Layout { get; }

    /// <summary>The address on which this process listens for other replicas.</summary>
    IPAddress ListenAddress { get; }

    /// <summary>How long ago a linked caller last had this replica's offer of its service.</summary>
    TimeSpan SinceOffered { get; }

    /// <summary>The response to a discovery request; null while this replica accepts no new branches.</summary>
    /// <param name="isUrgent">A transaction waits for it, so the log store must be chosen now.</param>
    /// <param name="cancellation">Ends the wait.</param>
    Task<string?> IntroduceAsync(bool isUrgent, CancellationToken cancellation);

    /// <summary>A request of Ccr has come through the load balancer, and not from another replica.</summary>
    void NoteRouted();

    /// <summary>
    /// For a service whose gateway has responded with 503. False if the service is down or restarts. True if it runs,
    /// so that the gateway has rejected the load.
    /// </summary>
    Task<bool> IsRunningAsync(string service);

    /// <summary>The service is not offered to callers until <see cref="AcceptsForwarded"/> is called.</summary>
    void ExpectForwarded();

    /// <summary>A free port for forwarded requests, or 0 for any.</summary>
    /// <exception cref="IOException">None is free.</exception>
    int TakeForwardingPort();

    /// <summary>Publishes the port that accepts forwarded requests, and the key that they have to carry.</summary>
    void AcceptsForwarded(int port, string key);

    /// <summary>The listener for forwarded requests could not start.</summary>
    void CannotListen(string why);

    /// <summary>Where the store says that this start of a node accepts forwarded requests, or null.</summary>
    ValueTask<(string Address, string Key)?> FindAsync(NodeName node, uint epoch, CancellationToken cancellation);
}
