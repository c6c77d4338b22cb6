using System.Net;
using System.Net.Sockets;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>The status names each socket and pipe that leads out of the group, and none of the group's own.</summary>
[Trait("Category", "Long")]
public sealed class OutsideSocketTests
{
    [Fact]
    public async Task Each_way_out_is_named()
    {
        await using Scripted script = new();
        using Socket stream = Bound("stream", SocketType.Stream), sent = Bound("sent", SocketType.Dgram),
            connected = Bound("connected", SocketType.Dgram), client = Bound("client", SocketType.Stream);
        stream.Listen();
        await TestProcess.RunAsync("mkfifo", script.PathOf("pipe"));
        await script.StartAsync("""
            def unix(kind=socket.SOCK_DGRAM): return socket.socket(socket.AF_UNIX, kind)
            def write(pipe): return [os.close(one) for one in [os.open(pipe, os.O_RDWR), os.open(pipe, os.O_WRONLY)]]
            listener, mailbox = unix(socket.SOCK_STREAM), unix()
            listener.bind("listener"); listener.listen(); mailbox.bind("mailbox"); os.mkfifo("own")
            """);
        await script.Program.KillAsync();
        await script.Program.RestartAsync();
        GroupSettings behindDoor = new() { Doors = [Door.Parse("127.0.0.1:80=80", "p")] };

        await script.AskAsync(
            "unix(1).connect('listener'), listener.accept(), unix().sendto(b'x', 'mailbox'), write('own')");
        Assert.Empty(Problems(behindDoor));

        await client.ConnectAsync(new UnixDomainSocketEndPoint(script.PathOf("listener")));
        await script.AskAsync(
            "unix(1).connect('stream'), unix().sendto(b'x', 'sent'), unix().connect('connected'), write('pipe'), "
            + "listener.accept()");
        Assert.Matches("/connected'.*/listener'.*/pipe'.*/sent'.*/stream'", Assert.Single(Problems(behindDoor)).Text);
        Assert.Empty(Problems(behindDoor with { Ignored = [script.PathOf("")] }));
        Assert.Matches("without a door.*/listener'.*/stream'", Assert.Single(Problems(new GroupSettings())).Text);

        List<StatusProblem> Problems(GroupSettings settings) =>
            new UncoveredWrites(script.Program.Folder, settings).Problems;

        Socket Bound(string name, SocketType type)
        {
            Socket socket = new(AddressFamily.Unix, type, ProtocolType.Unspecified);
            socket.Bind(new UnixDomainSocketEndPoint(script.PathOf(name)));
            return socket;
        }
    }

    [Theory]
    [InlineData("server.sendto(b'x', connected.getpeername())")]
    [InlineData("connected.send(b'x')")]
    [InlineData("os.write(connected.fileno(), b'x')")]
    [InlineData("os.system('bash -c \"echo x >/dev/udp/%s/%d\"' % connected.getpeername())")]
    public async Task A_datagram_counts_only_if_it_leaves_the_group(string send)
    {
        await using Scripted script = new();
        using UdpClient outside = new(new IPEndPoint(IPAddress.Loopback, 0));
        await script.StartAsync($"""
            def udp(): return socket.socket(type=socket.SOCK_DGRAM)
            def echo(client): return client.sendto(b"x", server.getsockname()), server.sendto(*server.recvfrom(9))
            server = udp(); server.bind(("127.0.0.1", 0))
            connected = udp(); connected.connect(("127.0.0.1", {((IPEndPoint)outside.Client.LocalEndPoint!).Port}))
            """);
        await script.Program.KillAsync();
        await script.Program.RestartAsync();

        await script.AskAsync("echo(udp())");
        Assert.Empty(new UncoveredWrites(script.Program.Folder, new()).Problems);

        await script.AskAsync(send);
        StatusProblem problem = Assert.Single(new UncoveredWrites(script.Program.Folder, new()).Problems);
        Assert.Equal(StatusProblem.UncoveredSocket, problem.Kind);
    }
}
