using System.Net;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Client.Settings;

/// <summary>What a service needs from its embedded manager to work behind a load balancer (ADR 0022).</summary>
internal interface IServiceNetwork
{
    /// <summary>The application's certificate. Null if all replicas are on one machine.</summary>
    ApplicationCertificate? Certificate { get; }

    /// <summary>True when the log is in a shared store, through which the replicas find each other.</summary>
    bool HasStore { get; }

    /// <summary>
    /// Returns the current location of the manager's sockets. It changes once if the store proves unusable.
    /// </summary>
    Func<NodeLayout> Layout { get; }

    /// <summary>The address on which this process listens for other replicas.</summary>
    IPAddress ListenAddress { get; }

    /// <summary>The time since a linked caller last held this replica's offer of the service.</summary>
    TimeSpan SinceOffered { get; }

    /// <summary>The response to a discovery request; null while this replica accepts no new branches.</summary>
    /// <param name="isUrgent">
    /// True if a transaction is waiting for the response, so the log store must be chosen now.
    /// </param>
    /// <param name="cancellation">Ends the wait.</param>
    Task<string?> IntroduceAsync(bool isUrgent, CancellationToken cancellation);

    /// <summary>
    /// Records that a request of Ccr has come through the load balancer, and not from another replica.
    /// </summary>
    void NoteRouted();

    /// <summary>
    /// Checks a service whose gateway has responded with 503. Returns false if the service is down or restarting.
    /// Returns true if the service runs, which means that the gateway is shedding load.
    /// </summary>
    Task<bool> IsRunningAsync(string service);

    /// <summary>
    /// Stops the service from being offered to callers until <see cref="AcceptsForwarded"/> is called.
    /// </summary>
    void ExpectForwarded();

    /// <summary>A free port for forwarded requests, or 0 for any.</summary>
    /// <exception cref="IOException">No port is free.</exception>
    int TakeForwardingPort();

    /// <summary>Publishes the port that accepts forwarded requests, and the key that they have to carry.</summary>
    void AcceptsForwarded(int port, string key);

    /// <summary>Reports that the listener for forwarded requests could not start.</summary>
    void CannotListen(string why);

    /// <summary>
    /// Looks up in the store where a node accepts forwarded requests in the given epoch. Null if that is not known.
    /// </summary>
    ValueTask<(string Address, string Key)?> FindAsync(NodeName node, uint epoch, CancellationToken cancellation);
}
