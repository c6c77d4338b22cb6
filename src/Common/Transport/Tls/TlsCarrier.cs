using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Ccr.Protocol;

namespace Ccr.Transport;

/// <summary>A socket under TLS as carrier. Encrypting is done by whoever sends, and never waits.</summary>
internal sealed class TlsCarrier : Carrier
{
    /// <summary>A record of TLS carries no more.</summary>
    private const int RecordOctets = 16 << 10;

    private readonly Socket _socket;
    private readonly CipherStream _cipher;
    private readonly SslStream _tls;
    private volatile bool _awaitsFirst;
    private volatile bool _isWithdrawn;

    private TlsCarrier(Socket socket, CipherStream cipher, SslStream tls, PeerValidator judge, bool called)
    {
        socket.Blocking = false; // as in SocketCarrier
        cipher.Gather();
        _socket = socket;
        _cipher = cipher;
        _tls = tls;
        _awaitsFirst = called;
        Peer = judge.Peer!;
        Anchor = judge.Anchor;
        Description = $"{SocketPeer.Describe(socket, null)} ({(Peer.IsApplication ? "on " : "")}{Peer.Node}, TLS)";
    }

    /// <inheritdoc/>
    internal override int? PeerUserId => null;

    /// <inheritdoc/>
    internal override TlsPeer Peer { get; }

    /// <summary>The fingerprint of the trusted certificate that proved it.</summary>
    internal string Anchor { get; }

    /// <inheritdoc/>
    internal override string Description { get; }

    /// <summary>Greets whoever has connected.</summary>
    /// <exception cref="IOException">It is turned away; the message says why. The socket is closed.</exception>
    internal static Task<TlsCarrier> AcceptAsync(
        Socket socket, NodeCredentials own, PeerValidator judge, CancellationToken cancellation) =>
        GreetAsync(
            socket, own, judge, called: false,
            tls => tls.AuthenticateAsServerAsync(own.Accepting(judge), cancellation));

    /// <summary>Greets who was called.</summary>
    /// <inheritdoc cref="AcceptAsync"/>
    internal static Task<TlsCarrier> CallAsync(
        Socket socket, NodeCredentials own, PeerValidator judge, CancellationToken cancellation) =>
        GreetAsync(
            socket, own, judge, called: true, tls => tls.AuthenticateAsClientAsync(own.Calling(judge), cancellation));

    /// <inheritdoc/>
    internal override SocketError TrySend(ReadOnlySpan<byte> octets, out int sent)
    {
        sent = 0;
        try
        {
            SocketError error = _cipher.TrySendGathered();
            while (error == SocketError.Success && sent < octets.Length)
            {
                sent += Encrypt(octets[sent..]);
                error = _cipher.TrySendGathered();
            }

            if (_awaitsFirst && IsReset(error))
            {
                (sent, error) = (octets.Length, SocketError.Success); // the first receive reports it, with the cause
            }

            return error;
        }
        catch (Exception e) when (e is ObjectDisposedException or IOException)
        {
            return SocketError.OperationAborted;
        }
    }

    /// <inheritdoc/>
    internal override async ValueTask<int> SendAsync(ReadOnlyMemory<byte> octets)
    {
        await _cipher.SendGatheredAsync().ConfigureAwait(false);
        int sent = octets.IsEmpty ? 0 : Encrypt(octets.Span);
        await _cipher.SendGatheredAsync().ConfigureAwait(false);
        return sent;
    }

    /// <inheritdoc/>
    internal override async ValueTask<int> ReceiveAsync(Memory<byte> room)
    {
        try
        {
            int received = await _tls.ReadAsync(room).ConfigureAwait(false);
            if (_isWithdrawn)
            {
                throw Withdrawn();
            }

            if (received == 0 && _awaitsFirst)
            {
                throw TurnedAway("");
            }

            _awaitsFirst = false;
            return received;
        }
        catch (Exception e) when (_awaitsFirst && !_isWithdrawn
            && (e.InnerException ?? e) is SocketException broken && IsReset(broken.SocketErrorCode))
        {
            throw TurnedAway(""); // the peer has not read what was sent
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            // A peer on .NET 11 rejects a certificate with a TLS alert.
            throw _isWithdrawn ? Withdrawn() : e.InnerException as SocketException ?? (_awaitsFirst
                ? TurnedAway($": {Reason(e)}")
                : new SocketException((int)SocketError.ConnectionAborted, $"{e.Message} {e.InnerException?.Message}"));
        }
    }

    /// <summary>
    /// No "close notify" is sent: frames have lengths, and the end of a connection never means more than its loss.
    /// </summary>
    internal override void Close()
    {
        TrustWatch.Remove(this);
        SocketCarrier.Close(_socket);
        _tls.Dispose();
    }

    /// <summary>
    /// Its peer is not trusted any more: nothing that it says is heard from now on, and the connection breaks.
    /// </summary>
    internal void Withdraw()
    {
        _isWithdrawn = true;
        try
        {
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException)
        {
            // It has ended by itself.
        }
    }

    private SocketException Withdrawn() =>
        new((int)SocketError.ConnectionAborted, $"{Peer.Node} is not trusted here any more");

    /// <summary>One record; how many octets are in it.</summary>
    private int Encrypt(ReadOnlySpan<byte> octets)
    {
        ReadOnlySpan<byte> record = octets[..Math.Min(octets.Length, RecordOctets)];
        _tls.Write(record); // waits for nothing: what lies below only gathers
        return record.Length;
    }

    private static async Task<TlsCarrier> GreetAsync(
        Socket socket, NodeCredentials own, PeerValidator judge, bool called, Func<SslStream, Task> greet)
    {
        CipherStream cipher = new(socket);
        SslStream tls = new(cipher);
        try
        {
            await greet(tls).ConfigureAwait(false);
            TlsCarrier carrier = new(socket, cipher, tls, judge, called);
            TrustWatch.Add(carrier, own);
            return carrier;
        }
        catch (Exception e)
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            socket.Dispose();
            if (e is OperationCanceledException)
            {
                throw;
            }

            string why = judge.Objection ?? (e is AuthenticationException
                ? $"its TLS handshake is not that of a node ({Reason(e)}); it may have no certificate"
                : $"its TLS handshake did not complete ({Reason(e)})");
            throw new IOException(why, e);
        }
    }

    /// <summary>Under TLS 1.3 our certificate is judged when we have greeted each other already.</summary>
    private SocketException TurnedAway(string detail)
    {
        string why = _tls.LocalCertificate is X509Certificate2 own
            && (DateTime.Now < own.NotBefore || DateTime.Now > own.NotAfter)
                ? $"this node's certificate is only valid from {own.NotBefore:yyyy-MM-dd} to {own.NotAfter:yyyy-MM-dd}"
                : "it may not trust this node ('ccrctl node trust FILE' there)";
        return new(
            (int)SocketError.ConnectionRefused, $"{Peer.Node} closed the connection without a response; {why}{detail}");
    }

    private static bool IsReset(SocketError error) => error is SocketError.ConnectionReset or SocketError.Shutdown;

    private static string Reason(Exception e) => Printable.Clause((e.InnerException ?? e).Message);
}
