using System.Net.Sockets;
using Ccr.Protocol.Names;

namespace Ccr.Transport.Tests;

/// <summary>Strangers who connect and prove nothing keep out nobody who can.</summary>
public sealed class GreetingPlacesTests
{
    private static readonly NodeName Osaka = NodeName.Parse("osaka");

    [Fact]
    public async Task Silent_strangers_take_no_place_of_a_trusted_node()
    {
        using SocketFolder folder = new();
        TlsFolder tokyo = Make(folder, "tokyo"), osaka = Make(folder, "osaka");
        tokyo.Trust(osaka.NodeCertificate).Dispose();
        osaka.Trust(tokyo.NodeCertificate).Dispose();
        RecordingSink server = new();
        await using FrameListener listener = FrameListener.Start("tcp:127.0.0.1:0", server, new FrameListenerOptions
        {
            Credentials = NodeCredentials.OfNode(osaka),
            ConnectionsMax = 2,
        });
        List<Socket> silent = [];
        for (int i = 0; i < 20; i++)
        {
            silent.Add(await FrameDialer.ConnectAsync(listener.Address, CancellationToken.None));
        }

        await using FramedConnection trusted = FramedConnection.Start(
            await FrameDialer.ConnectToNodeAsync(
                listener.Address, Osaka, NodeCredentials.OfNode(tokyo), CancellationToken.None), new RecordingSink());
        Assert.Equal("tokyo", (await server.Opened.Task.WaitAsync(Wait.Limit)).Peer!.Node.Value);
        silent.ForEach(one => one.Dispose());
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task One_address_has_so_many_greetings_and_no_more()
    {
        using SocketFolder folder = new();
        List<string> log = [];
        await using FrameListener listener = FrameListener.Start(
            "tcp:127.0.0.1:0", new RecordingSink(), new FrameListenerOptions
            {
                Credentials = NodeCredentials.OfNode(Make(folder, "osaka")),
                Log = log.Add,
                Time = new FakeTimeProvider(DateTimeOffset.UtcNow), // no handshake times out on a slow machine
            });
        List<Socket> silent = [];
        for (int i = 0; i <= TransportLimits.GreetingsPerAddressMax; i++)
        {
            silent.Add(await FrameDialer.ConnectAsync(listener.Address, CancellationToken.None));
        }

        Assert.Equal(0, await silent[^1].ReceiveAsync(new byte[1]).WaitAsync(Wait.Limit));
        Assert.Equal("127.0.0.1 was rejected: too many connections have not completed the TLS handshake.", log[0]);
        silent.ForEach(one => one.Dispose());
    }

    private static TlsFolder Make(SocketFolder folder, string node)
    {
        TlsFolder made = new(Path.Combine(folder.Path, node));
        made.Create(NodeName.Parse(node), group: null, DateTimeOffset.UtcNow);
        return made;
    }
}
