using System.Threading.Channels;
using Ccr.CcrManager.Links;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager.Health;

/// <summary>Why a port of a peer does not work.</summary>
/// <param name="Cause">A sentence with the address.</param>
/// <param name="Rejection">Which node has rejected the other's certificate, if any has.</param>
internal sealed record PortFailure(string Cause, CertificateRejection Rejection = CertificateRejection.None);

internal enum CertificateRejection
{
    None,
    ByThisNode,
    ByPeer,
}

/// <summary>Opens a new connection to a port of a peer. It sends nothing that an older release rejects.</summary>
internal sealed class PortProbe(NodeCredentials? credentials, TimeProvider time)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(4);

    /// <summary>
    /// A port mapping, or a peer that rejects this node, accepts the connection and then closes it. And a peer without
    /// certificates logs a connection that has ended before it could identify the user.
    /// </summary>
    private static readonly TimeSpan s_hold = TimeSpan.FromSeconds(1.5);

    /// <summary>Returns null if the peer keeps the connection open, or sends anything.</summary>
    public Task<PortFailure?> TryAsync(NodeName node, string address, CancellationToken stop) => UseAsync(
        node, address,
        async (_, frames, _) =>
        {
            using Deadline enough = new(s_hold, time, stop);
            try
            {
                await frames.ReadAsync(enough.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!stop.IsCancellationRequested)
            {
                // It has stayed open.
            }
        },
        stop);

    /// <summary>Asks a peer's Location Server for some Servers, and adds those that it has to a list.</summary>
    public Task<PortFailure?> LookUpAsync(
        NodeName node, string address, string[] servers, List<Place> places, CancellationToken stop) => UseAsync(
        node, address,
        async (connection, frames, timeout) =>
        {
            foreach (string server in servers)
            {
                connection.Send(new LookUp(1, server, Fresh: true, FromPeer: true));
            }

            connection.Flush();
            for (int left = servers.Length; left > 0; left--)
            {
                switch (LocationMessage.Decode(await frames.ReadAsync(timeout).ConfigureAwait(false), out _))
                {
                    case PlaceFound found:
                        places.Add(found.Place);
                        break;
                    case not LocationRefused:
                        throw new IOException($"What listens at {address} is no Location Server.");
                }
            }
        },
        stop);

    private async Task<PortFailure?> UseAsync(
        NodeName node, string address, Func<FramedConnection, ChannelReader<byte[]>, CancellationToken, Task> use,
        CancellationToken stop)
    {
        using Deadline timeout = new(s_timeout, time, stop);
        Sink sink = new();
        try
        {
            Carrier carrier = await FrameDialer.ConnectToNodeAsync(address, node, credentials, timeout.Token)
                .ConfigureAwait(false);
            FramedConnection connection = FramedConnection.Start(carrier, sink);
            await using (connection.ConfigureAwait(false))
            {
                await use(connection, sink.Frames.Reader, timeout.Token).ConfigureAwait(false);
                return null;
            }
        }
        catch (ChannelClosedException)
        {
            return credentials is not null
                ? new PortFailure(sink.CloseReason, CertificateRejection.ByPeer)
                : new PortFailure($"A connection to {address} was closed at once.");
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return new PortFailure($"{address} did not answer within {s_timeout.TotalSeconds} s.");
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            return new PortFailure(
                e.Message, TlsFailure.IsIn(e) ? CertificateRejection.ByThisNode : CertificateRejection.None);
        }
    }

    private sealed class Sink : IFrameSink
    {
        public Channel<byte[]> Frames { get; } = Channel.CreateBounded<byte[]>(PortHealth.ServersMax + 1);

        public string CloseReason { get; private set; } = "";

        public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame) =>
            Frames.Writer.TryWrite(frame.ToArray());

        public void OnClosed(FramedConnection connection, string reason)
        {
            CloseReason = reason;
            Frames.Writer.TryComplete();
        }
    }
}
