using Ccr.CcrManager.Links;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager.Replicas;

/// <summary>
/// Finds a first replica of one service. It sends a request to the service's address, and opens a link to the replica
/// that responds. The other replicas are in that replica's roster.
/// </summary>
internal sealed class ServiceDiscovery(
    string service, ReplicaNetwork network, LinkDialer dialer, Action introduced, CancellationToken stopping)
{
    /// <summary>A load balancer may pick a replica that is stopping, or dead.</summary>
    private const int Attempts = 3;

    private const int RequestMs = 4_000, PauseMsMin = 250, PauseMsMax = 5_000;

    /// <summary>The roster follows the link's handshake.</summary>
    private const int RosterMs = 1_000;

    private readonly Lock _lock = new();
    private NodeName _introduced;
    private string? _failure;
    private bool _isRunning, _isRequestedAgain;
    private long _endedAtMs = long.MinValue / 2;
    private int _pauseMs;

    /// <summary>The node that responded last.</summary>
    public NodeName Introduced
    {
        get
        {
            lock (_lock)
            {
                return _introduced;
            }
        }
    }

    /// <summary>Why the last search failed, or null.</summary>
    public string? Failure => Volatile.Read(ref _failure);

    /// <summary>True while a replica may be found in a moment.</summary>
    public bool IsSearching
    {
        get
        {
            lock (_lock)
            {
                return _isRunning || (_failure is null && network.Time.NowMs() - _endedAtMs < RosterMs);
            }
        }
    }

    /// <summary>Starts a search.</summary>
    /// <param name="isUrgent">
    /// True if a transaction waits for the search. Otherwise failed searches are repeated with backoff.
    /// </param>
    public void Start(bool isUrgent)
    {
        lock (_lock)
        {
            _isRequestedAgain |= isUrgent && _isRunning;
            if (!_isRunning && (isUrgent || network.Time.NowMs() - _endedAtMs >= _pauseMs))
            {
                // Without the caller's context: the request must not carry its transaction.
                _isRunning = true;
                ThreadPool.UnsafeQueueUserWorkItem(state => _ = RunAsync(isUrgent), null);
            }
        }
    }

    /// <summary>Sends one request, and links to the replica that responds. True if that has succeeded.</summary>
    public async Task<bool> ProbeAsync() => await AttemptAsync(isUrgent: true).ConfigureAwait(false) is null;

    private async Task RunAsync(bool isUrgent)
    {
        for (bool isOver = false; !isOver; isUrgent = true)
        {
            string? failure = await AttemptAsync(isUrgent).ConfigureAwait(false);
            for (int attempt = 1; attempt < Attempts && failure is not null; attempt++)
            {
                failure = await AttemptAsync(isUrgent).ConfigureAwait(false);
            }

            lock (_lock)
            {
                isOver = failure is null || !_isRequestedAgain;
                (_failure, _isRequestedAgain, _isRunning) = (failure, false, !isOver);
                _pauseMs = failure is null ? RosterMs : Math.Clamp(_pauseMs * 2, PauseMsMin, PauseMsMax);
                _endedAtMs = network.Time.NowMs();
            }
        }
    }

    private async Task<string?> AttemptAsync(bool isUrgent)
    {
        string text;
        try
        {
            using Deadline deadline = new(TimeSpan.FromMilliseconds(RequestMs), network.Time, stopping);
            deadline.Token.ThrowIfCancellationRequested();
            text = await network.Discover(service, isUrgent, deadline.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // The program's own handlers may throw anything.
            return e is OperationCanceledException ? "Its address did not respond in time." : Printable.Of(e.Message);
        }

        if (text.TrimEnd().Split(' ') is not ["ccr/1", string name, string address, ..]
            || !NodeName.TryParse(name, out NodeName node) || !IsAddress(address))
        {
            return "The response from its address was not that of a Ccr service.";
        }

        lock (_lock)
        {
            _introduced = node;
        }

        string? why = await dialer.ConnectAsync(node, address).ConfigureAwait(false);
        introduced();
        return why is null ? null : $"Its address leads to {node}, and the link to it failed. {why}" + (
            network.Certificate is null
                ? " If it runs on another machine or in another container, both sides need UseCertificate."
                : "");
    }

    private static bool IsAddress(string address)
    {
        try
        {
            return address.Length <= Limits.AddressOctetsMax && FrameAddress.Parse("tcp:" + address).Port > 0
                && address == Printable.Of(address);
        }
        catch (FormatException)
        {
            return false;
        }
    }
}
