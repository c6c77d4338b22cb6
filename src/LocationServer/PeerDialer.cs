using System.Net.Sockets;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Polly;
using Polly.Retry;
using Polly.Timeout;

namespace Ccr.LocationServer;

/// <summary>Connects to peers and to the manager, with the limits and the pauses that belong to it (SEM-15).</summary>
internal sealed class PeerDialer
{
    private static readonly PredicateBuilder<object> Failures = new PredicateBuilder<object>()
        .Handle<SocketException>()
        .Handle<IOException>()
        .Handle<TimeoutRejectedException>();

    /// <summary>
    /// With TLS that is several trips there and back. It may outlast the look-up that began it: the next one profits.
    /// </summary>
    private static readonly TimeSpan Dialing = TimeSpan.FromSeconds(3);

    private readonly ResiliencePipeline _peer;
    private readonly ResiliencePipeline _manager;

    private readonly NodeCredentials? _credentials;

    public PeerDialer(NodeCredentials? credentials, TimeProvider time)
    {
        _credentials = credentials;
        _peer = new ResiliencePipelineBuilder { TimeProvider = time }
            .AddRetry(new RetryStrategyOptions
            {
                ShouldHandle = Failures,
                MaxRetryAttempts = 1,
                Delay = TimeSpan.FromMilliseconds(50),
                UseJitter = true,
            })
            .AddTimeout(Dialing)
            .Build();
        _manager = new ResiliencePipelineBuilder { TimeProvider = time }
            .AddRetry(new RetryStrategyOptions
            {
                ShouldHandle = Failures,
                MaxRetryAttempts = int.MaxValue,
                BackoffType = DelayBackoffType.Exponential,
                Delay = TimeSpan.FromMilliseconds(50),
                MaxDelay = TimeSpan.FromMilliseconds(250), // a manager that starts again wants to recover at once
                UseJitter = true,
            })
            .AddTimeout(TimeSpan.FromSeconds(5))
            .Build();
    }

    /// <summary>
    /// What carries the octets to a peer, or the exception that says why not; one retry, for a peer that restarts.
    /// </summary>
    public ValueTask<Carrier> ToPeerAsync(string address, NodeName node, CancellationToken cancel) =>
        _peer.ExecuteAsync(
            static (to, c) => new ValueTask<Carrier>(FrameDialer.ConnectToNodeAsync(to.address, to.node, to.own, c)),
            (address, node, own: _credentials), cancel);

    /// <summary>Tries until it succeeds or is cancelled; for the manager, which may start after us.</summary>
    public ValueTask<T> ToManagerAsync<T>(Func<CancellationToken, ValueTask<T>> tryOnce, CancellationToken cancel) =>
        _manager.ExecuteAsync(tryOnce, cancel);

    /// <summary>True for what a connection attempt may end with when the other side is not there.</summary>
    public static bool IsFailure(Exception exception) =>
        exception is IOException or SocketException or FormatException or ArgumentException
            or TimeoutRejectedException or OperationCanceledException;
}
