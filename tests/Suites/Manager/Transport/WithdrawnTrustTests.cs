using Ccr.Protocol.Names;

namespace Ccr.Transport.Tests;

/// <summary>Trust that is withdrawn counts for the connections that stand, not for later ones alone.</summary>
public sealed class WithdrawnTrustTests : IDisposable
{
    private static readonly NodeName Tokyo = NodeName.Parse("tokyo");
    private static readonly NodeName Osaka = NodeName.Parse("osaka");

    private readonly SocketFolder _folder = new();
    private readonly TlsFolder _tokyo;
    private readonly TlsFolder _osaka;
    private readonly TlsFolder _kyoto;

    public WithdrawnTrustTests()
    {
        _osaka = Make("osaka");
        _tokyo = Make("tokyo");
        _kyoto = Make("kyoto");
        foreach (TlsFolder other in new[] { _tokyo, _kyoto })
        {
            other.Trust(_osaka.NodeCertificate).Dispose();
            _osaka.Trust(other.NodeCertificate).Dispose();
        }
    }

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_connections_of_a_node_and_of_its_applications_end_and_no_others(bool application)
    {
        RecordingSink fromTokyo = new(), fromKyoto = new();
        await using FrameListener listener = Listen(fromTokyo), other = Listen(fromKyoto);
        RecordingSink tokyo = new(), kyoto = new();
        NodeCredentials? shown = application ? NodeCredentials.OfApplication(_tokyo) : NodeCredentials.OfNode(_tokyo);
        await using FramedConnection leaves = FramedConnection.Start(await CallAsync(listener, shown), tokyo);
        await using FramedConnection stays = FramedConnection.Start(
            await CallAsync(other, NodeCredentials.OfNode(_kyoto)), kyoto);
        await fromTokyo.Opened.Task.WaitAsync(Wait.Limit);
        await fromKyoto.Opened.Task.WaitAsync(Wait.Limit);

        Assert.True(_osaka.Distrust(Tokyo));

        Assert.Contains("tokyo is not trusted here any more", await fromTokyo.ClosedAsync(), StringComparison.Ordinal);
        await tokyo.ClosedAsync();
        stays.Send(new Raw(Raw.Frame(1)));
        stays.Flush();
        Assert.Equal("80015A/3", await fromKyoto.NextFrameAsync());
    }

    [Fact]
    public async Task So_do_those_that_this_end_has_opened()
    {
        RecordingSink server = new(), client = new();
        await using FrameListener listener = Listen(server);
        await using FramedConnection connection = FramedConnection.Start(
            await CallAsync(listener, NodeCredentials.OfNode(_tokyo)), client);
        await server.Opened.Task.WaitAsync(Wait.Limit);

        Assert.True(_tokyo.Distrust(Osaka));

        Assert.Contains("osaka is not trusted here any more", await client.ClosedAsync(), StringComparison.Ordinal);
    }

    private FrameListener Listen(IFrameSink sink) => FrameListener.Start(
        "tcp:127.0.0.1:0", sink,
        new FrameListenerOptions { Credentials = NodeCredentials.OfNode(_osaka), ApplicationsToo = true });

    private static Task<Carrier> CallAsync(FrameListener listener, NodeCredentials? own) =>
        FrameDialer.ConnectToNodeAsync(listener.Address, Osaka, own, CancellationToken.None);

    private TlsFolder Make(string node)
    {
        TlsFolder folder = new(Path.Combine(_folder.Path, node));
        folder.Create(NodeName.Parse(node), group: null, DateTimeOffset.UtcNow);
        return folder;
    }
}
