using System.IO.Pipes;
using System.Net.Sockets;
using System.Security.Principal;
using System.Threading.Channels;
using Ccr.Transport;

namespace Ccr.WindowsApp.Checks;

/// <summary>Named pipes in the place of Unix sockets, and the users at ports of the loopback.</summary>
public sealed class PipeTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-").FullName;

    private string Socket => Path.Combine(_folder, "a.sock");

    private string Address => "unix:" + Socket;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task More_clients_than_places_each_send_more_than_a_pipe_holds()
    {
        Sink server = new();
        await using FrameListener listener = FrameListener.Start(Address, server);
        byte[] frame = [0x04, 0x83, 0x03, 0, 0, .. Random.Shared.GetItems<byte>([1, 2, 3], 0x3_0000)];

        FramedConnection[] clients = await Task.WhenAll(
            Enumerable.Range(0, 40).Select(_ => FrameDialer.DialAsync(Address, new Sink(), default)));

        foreach (FramedConnection client in clients)
        {
            client.SendEncoded(frame);
            client.Flush();
            Assert.True((await server.Frames.Reader.ReadAsync()).AsSpan().SequenceEqual(frame));
            await client.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_user_and_the_groups_of_a_client_are_known(bool overTcp)
    {
        Sink server = new();
        await using FrameListener listener = FrameListener.Start(overTcp ? "tcp:127.0.0.1:0" : Address, server);
        await using FramedConnection client = await FrameDialer.DialAsync(listener.Address, new Sink(), default);

        FramedConnection seen = await server.Opened.Task;

        Assert.Equal(0, seen.PeerUserId); // an administrator
        Assert.Contains(GroupOf(@"builtin\users"), seen.PeerGroupIds());
        Assert.DoesNotContain(GroupOf("S-1-5-32-546"), seen.PeerGroupIds()); // guests
        Assert.Contains("net localgroup", new AccessOptions { Group = "nobody here" }.Complaint());
    }

    [Fact]
    public async Task A_client_that_does_not_use_its_socket_at_once_is_admitted()
    {
        Sink server = new();
        FrameListenerOptions options = new() { Log = line => server.Opened.TrySetException(new IOException(line)) };
        await using FrameListener listener = FrameListener.Start("tcp:127.0.0.1:0", server, options);
        using Socket client = await FrameDialer.ConnectAsync(listener.Address, default);

        Assert.IsNotType<IOException>(
            await Record.ExceptionAsync(() => server.Opened.Task.WaitAsync(TimeSpan.FromMilliseconds(300))));
        client.Send([0x05, 0x00]);

        Assert.Equal(0, (await server.Opened.Task).PeerUserId);
    }

    [Fact]
    public async Task One_process_listens_at_a_path_however_that_is_written()
    {
        string otherwise = "unix:" + Socket.ToUpperInvariant().Replace('\\', '/');
        await using (FrameListener.Start(Address, new Sink()))
        {
            await (await FrameDialer.DialAsync(otherwise, new Sink(), default)).DisposeAsync();
            Assert.Contains("another process listens", ListeningRefusal(otherwise));
        }

        Assert.Contains("no such socket", await RefusalAsync(Address));
        File.WriteAllText(Socket, "mine");
        Assert.Contains("not a socket", ListeningRefusal(Address));
        Assert.Equal("mine", File.ReadAllText(Socket));
    }

    [Fact]
    public async Task A_copy_of_the_folder_does_not_lead_to_the_node_and_can_be_listened_at()
    {
        await using FrameListener listener = FrameListener.Start(Address, new Sink());
        File.WriteAllText(Socket + "2", NodeFiles.ReadText(Socket));

        Assert.Contains("Is the service started", await RefusalAsync(Address + "2"));

        await using FrameListener second = FrameListener.Start(Address + "2", new Sink());
    }

    [Fact]
    public async Task A_pipe_of_another_owner_than_the_file_names_is_told_nothing()
    {
        SecurityIdentifier other = new(WellKnownSidType.LocalServiceSid, null);
        File.WriteAllText(Socket, $"ccr-pipe\n00\n{other}\n");
        await using NamedPipeServerStream pipe = new(PipeFile.Read(Socket)!.Value.Pipe);

        Assert.Contains("belongs to another user", await RefusalAsync(Address));
    }

    private static int GroupOf(string name) => SocketAccess.Of(new AccessOptions { Group = name }).GroupId!.Value;

    private static string ListeningRefusal(string address) =>
        Assert.Throws<IOException>(() => FrameListener.Start(address, new Sink())).Message;

    private static async Task<string> RefusalAsync(string address) =>
        (await Assert.ThrowsAsync<IOException>(() => FrameDialer.DialAsync(address, new Sink(), default))).Message;

    private sealed class Sink : IFrameSink
    {
        public TaskCompletionSource<FramedConnection> Opened { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Channel<byte[]> Frames { get; } = Channel.CreateUnbounded<byte[]>();

        public void OnOpened(FramedConnection connection) => Opened.TrySetResult(connection);

        public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame) =>
            Frames.Writer.TryWrite(frame.ToArray());

        public void OnClosed(FramedConnection connection, string reason)
        {
        }
    }
}
