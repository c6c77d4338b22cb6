using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Ccr.Protocol;

namespace Ccr.Transport;

/// <summary>
/// Greets those who connect to a listener, each by itself: who is slow to prove who it is holds up nobody.
/// </summary>
internal sealed class TlsAcceptor : IAsyncDisposable
{
    private readonly NodeCredentials _own;
    private readonly FrameListenerOptions _options;
    private readonly RareWords _words;
    private readonly Action<Carrier> _take;
    private readonly ConcurrentDictionary<Task, IPAddress> _greeting = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly ITimer _daily;

    internal TlsAcceptor(NodeCredentials own, FrameListenerOptions options, RareWords words, Action<Carrier> take)
    {
        _own = own;
        _options = options;
        _words = words;
        _take = take;
        _daily = options.Time.CreateTimer(_ => WarnOfEnds(), null, TimeSpan.Zero, TimeSpan.FromDays(1));
    }

    /// <summary>
    /// Begins to greet; the socket is given away. Who proves nothing has places of his own, and few: he takes none from
    /// those who are trusted.
    /// </summary>
    internal void Greet(Socket socket)
    {
        IPAddress from = (socket.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
        if (_greeting.Count >= TransportLimits.GreetingsMax
            || (_greeting.Count >= TransportLimits.GreetingsPerAddressMax
                && _greeting.Values.Count(from.Equals) >= TransportLimits.GreetingsPerAddressMax))
        {
            _words.Say($"{from} was rejected: too many connections have not completed the TLS handshake.");
            socket.Dispose();
            return;
        }

        Task greeting = Task.Run(() => GreetAsync(socket));
        _greeting.TryAdd(greeting, from);
        greeting.ContinueWith(
            (ended, _) => _greeting.TryRemove(ended, out IPAddress? _), null, CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    /// <summary>Nobody is let in any more, once this has ended.</summary>
    public async ValueTask DisposeAsync()
    {
        await _daily.DisposeAsync().ConfigureAwait(false);
        await _closing.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_greeting.Keys).ConfigureAwait(false);
        _closing.Dispose();
    }

    private void WarnOfEnds()
    {
        try
        {
            foreach (string warning in _own.Warnings(_options.Time.GetUtcNow()))
            {
                _options.Log?.Invoke(warning);
            }
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            _options.Log?.Invoke(unreadable.Message);
        }
    }

    private async Task GreetAsync(Socket socket)
    {
        string who = (socket.RemoteEndPoint as IPEndPoint)?.Address.ToString() ?? "a closed connection";
        using CancellationTokenSource late = new(TransportLimits.GreetingMax, _options.Time);
        using CancellationTokenSource either =
            CancellationTokenSource.CreateLinkedTokenSource(late.Token, _closing.Token);
        try
        {
            PeerValidator judge = new(expected: null, _options.ApplicationsToo);
            _take(await TlsCarrier.AcceptAsync(socket, _own, judge, either.Token).ConfigureAwait(false));
        }
        catch (IOException e)
        {
            _words.Say($"{who} was rejected: {Printable.Clause(e.Message)}.");
        }
        catch (OperationCanceledException) when (!_closing.IsCancellationRequested)
        {
            double seconds = TransportLimits.GreetingMax.TotalSeconds;
            _words.Say($"{who} was rejected: it did not complete the TLS handshake within {seconds} s.");
        }
        catch (OperationCanceledException)
        {
            // The listener closes.
        }
    }
}
