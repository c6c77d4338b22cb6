using System.Net;
using System.Net.Sockets;
using Ccr.Os;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.Transport.Tests;

/// <summary>Without certificates a port of the loopback is for those whom the settings let in (SEM-23).</summary>
[Needs("Linux")]
public sealed class LoopbackAccessTests
{
    private static readonly NodeName Osaka = NodeName.Parse("osaka");

    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1")]
    [InlineData("::1", "::1")]
    [InlineData("127.0.0.1", "::ffff:127.0.0.1")]
    public async Task The_own_user_comes_in_and_is_known(string listening, string called)
    {
        RecordingSink server = new();
        List<string> log = [];
        await using FrameListener listener = FrameListener.Start(
            FrameAddress.Tcp(listening, 0).ToString(), server, new FrameListenerOptions { Log = log.Add });
        IPEndPoint place = new(IPAddress.Parse(called), FrameAddress.Parse(listener.Address).Port);
        using Socket socket = new(place.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (place.Address.IsIPv4MappedToIPv6)
        {
            socket.DualMode = true;
        }

        await socket.ConnectAsync(place);

        FramedConnection accepted = await server.Opened.Task.WaitAsync(Wait.Limit);
        Assert.Equal(SocketPeer.OwnUserId, accepted.PeerUserId);
        Assert.Empty(log);
    }

    [Fact]
    public async Task Another_user_is_no_node_here_and_both_ends_are_told_the_setting()
    {
        RecordingSink server = new();
        TaskCompletionSource<string> logged = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using FrameListener listener = Listen(server, logged, applicationsToo: false, AnotherUser.Access());

        using Socket other = Connect(listener);
        Assert.Equal(0, await EndAsync(other));
        string line = await logged.Task.WaitAsync(Wait.Limit);
        Assert.Contains($"User {Accounts.NameOfUser(AnotherUser.Id)} may not", line, StringComparison.Ordinal);
        Assert.Contains("Access:Serve", line, StringComparison.Ordinal);
        Assert.False(server.Opened.Task.IsCompleted);
    }

    [Fact]
    public async Task Whoever_is_named_comes_in_for_what_he_may()
    {
        AccessOptions named = AnotherUser.Access(serve: $"{AnotherUser.Id}");
        RecordingSink links = new();
        await using FrameListener forNodes = Listen(links, new(), applicationsToo: false, named);
        using Socket node = Connect(forNodes);
        Assert.Equal(AnotherUser.Id, (await links.Opened.Task.WaitAsync(Wait.Limit)).PeerUserId);

        AccessOptions beginning = AnotherUser.Access();
        beginning.Begin = $"{AnotherUser.Id}";
        RecordingSink files = new();
        await using FrameListener forBoth = Listen(files, new(), applicationsToo: true, beginning);
        using Socket application = Connect(forBoth);
        FramedConnection accepted = await files.Opened.Task.WaitAsync(Wait.Limit);
        SocketAccess access = SocketAccess.Of(beginning);
        Assert.Null(access.Objection(accepted, Rights.Begin));
        Assert.Contains(
            "Access:Resolve", access.Objection(accepted, Rights.Resolve)!.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_is_turned_away_hears_what_it_may_be()
    {
        using TcpListener closed = new(IPAddress.Loopback, 0);
        closed.Start();
        RecordingSink client = new();
        await using FramedConnection connection = FramedConnection.Start(
            await FrameDialer.ConnectToNodeAsync($"tcp:{closed.LocalEndpoint}", Osaka, own: null, default), client);
        (await closed.AcceptSocketAsync()).Dispose();

        string reason = await client.ClosedAsync();
        Assert.Contains("osaka closed the connection without a response", reason, StringComparison.Ordinal);
        Assert.Contains("its log names the setting", reason, StringComparison.Ordinal);
    }

    /// <summary>The kernel says 0, which is root, of a connection that no process holds any more.</summary>
    [Fact]
    public async Task Whose_connection_has_ended_at_once_is_taken_for_nobodys_and_not_for_roots()
    {
        using Socket listening = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listening.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listening.Listen();
        LoopbackAccess access = LoopbackAccess.Of(listening, new FrameListenerOptions())!;
        Socket gone = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await gone.ConnectAsync(listening.LocalEndPoint!);
        using Socket accepted = await listening.AcceptAsync();
        Assert.Null(access.Objection(accepted, out SocketOwner? owner));
        Assert.Equal(SocketPeer.OwnUserId, owner?.UserId);

        gone.Dispose();
        Assert.StartsWith(
            "The system cannot identify its user", access.Objection(accepted, out _), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Both_ways_of_asking_the_kernel_agree()
    {
        using TcpListener listening = new(IPAddress.Loopback, 0);
        listening.Start();
        using Socket theirs = AnotherUser.Do(() => Open((IPEndPoint)listening.LocalEndpoint));
        using Socket ours = await listening.AcceptSocketAsync();
        (IPEndPoint here, IPEndPoint there) = ((IPEndPoint)ours.LocalEndPoint!, (IPEndPoint)ours.RemoteEndPoint!);

        SocketOwner expected = new(AnotherUser.Id, SocketOwner.Established, IsHeld: true);
        Assert.Equal(expected, SocketDiagnosis.Find(there, here));
        Assert.Equal(expected, SocketList.Find(there, here));
        IPEndPoint nobody = new(IPAddress.Loopback, 1);
        Assert.Null(SocketDiagnosis.Find(nobody, here));
        Assert.Null(SocketList.Find(nobody, here));
    }

    private static FrameListener Listen(
        RecordingSink sink, TaskCompletionSource<string> logged, bool applicationsToo, AccessOptions access) =>
        FrameListener.Start("tcp:127.0.0.1:0", sink, new FrameListenerOptions
        {
            Access = SocketAccess.Of(access),
            ApplicationsToo = applicationsToo,
            Log = line => logged.TrySetResult(line),
        });

    private static Socket Connect(FrameListener listener)
    {
        IPEndPoint place = new(IPAddress.Loopback, FrameAddress.Parse(listener.Address).Port);
        return AnotherUser.Do(() => Open(place));
    }

    private static Socket Open(IPEndPoint place)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(place);
        return socket;
    }

    /// <summary>How many octets came before the end.</summary>
    private static async Task<int> EndAsync(Socket socket) =>
        await socket.ReceiveAsync(new byte[1]).WaitAsync(Wait.Limit);
}
