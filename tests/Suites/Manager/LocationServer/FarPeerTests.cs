using System.Net;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.LocationServer.Tests.Support;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.LocationServer.Tests;

/// <summary>A peer on another continent, or on a busy machine.</summary>
public sealed class FarPeerTests
{
    [Fact]
    public async Task A_peer_whose_greeting_takes_seconds_is_reached()
    {
        FakeTimeProvider time = new();
        using TcpListener way = new(IPAddress.Loopback, 0);
        way.Start();
        await using TestNode osaka = await TestNode.StartAsync("osaka", options => Certify(options));
        await using TestNode tokyo = await TestNode.StartAsync("tokyo", options =>
        {
            TlsFolder own = Certify(options);
            own.Trust(osaka.Layout.Tls.NodeCertificate).Dispose();
            osaka.Layout.Tls.Trust(own.NodeCertificate).Dispose();
            options.Peers["osaka"] = way.LocalEndpoint.ToString()!;
            options.LookUpMs = 60_000;
        }, time);
        await using LocationClient there = await osaka.ConnectAsync();
        await using LocationClient here = await tokyo.ConnectAsync();
        await there.RegisterAsync(LocationClient.At("osaka", "accounts", 3));

        Task<LocationMessage> asking = here.LookUpAsync("accounts");
        using TcpClient near = await way.AcceptTcpClientAsync(Wait.Token());
        time.Advance(TimeSpan.FromSeconds(2.5));
        using TcpClient far = new();
        await far.ConnectAsync(IPEndPoint.Parse(osaka.Address), Wait.Token());
        Task passing = Task.WhenAny(
            near.GetStream().CopyToAsync(far.GetStream()), far.GetStream().CopyToAsync(near.GetStream()));

        Assert.Same(asking, await Task.WhenAny(asking, passing));
        Assert.Equal(osaka.Name, Assert.IsType<PlaceFound>(await asking).Place.Node);
    }

    private static TlsFolder Certify(LocationOptions options)
    {
        TlsFolder tls = new NodeLayout(options.Data).Tls;
        tls.Create(NodeName.Parse(options.Node), group: null, DateTimeOffset.UtcNow);
        return tls;
    }
}
