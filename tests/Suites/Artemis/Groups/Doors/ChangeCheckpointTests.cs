using System.Net.Sockets;
using Ccr.Artemis.Groups.Doors;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>A change that passes no door gets a checkpoint too. An idle group takes none.</summary>
[Trait("Category", "Long")]
public sealed class ChangeCheckpointTests : IAsyncLifetime
{
    private const string Server = """
        os.mkfifo("fifo"); fifo = os.open("fifo", os.O_RDWR)
        local = socket.create_server("local", family=socket.AF_UNIX)
        def read():
            while True: words.append(os.read(fifo, 99).decode())
        threading.Thread(target=read).start(); threading.Thread(target=serve, args=[local]).start()
        signal.signal(signal.SIGUSR1, lambda *_: words.append("changed"))
        def file(): return open("data/file").read()
        serve(listen())
        """;

    /// <summary>Long enough for two periodic checkpoints.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(2.5);

    private readonly WordService _service = new();

    public async ValueTask InitializeAsync()
    {
        NamedFiles.SetRights(Directory.CreateDirectory(_service.PathOf("data")).FullName, 0x1FF);
        _service.Doored.Work.Write("data/file", "old");
        NamedFiles.SetRights(_service.PathOf("data/file"), 0x1B6);
        await _service.StartAsync([.. _service.Door, "--files", "data"], Server);
        Assert.Equal("a", await _service.AskAsync("a"));
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task Each_kind_of_change_survives_a_kill()
    {
        await ChangeAsync(() => File.WriteAllTextAsync(_service.PathOf("fifo"), "fifo"));
        await ChangeAsync(() => Task.FromResult(Signals.Send(_service.Folder.First!.Value, Signals.User1)));
        await ChangeAsync(async () =>
        {
            using Socket client = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await client.ConnectAsync(new UnixDomainSocketEndPoint(_service.PathOf("local")));
            await client.SendAsync("socket"u8.ToArray());
            await client.ReceiveAsync(new byte[99]);
        });
        await ChangeAsync(() => File.WriteAllTextAsync(_service.PathOf("data/file"), "new"));

        await WordService.SignalAsync(_service.Folder.First!.Value, Signals.Kill);

        Assert.Equal("a fifo changed socket b", await _service.AskAsync("b"));
        Assert.Equal("new", await _service.AskAsync("file"));
    }

    [Fact]
    public async Task Join_returns_after_a_checkpoint()
    {
        Assert.Equal(0, await _service.Doored.CcrctlAsync(
            "join", "p", "--", "/bin/bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/80; echo joined >&3; cat <&3"));

        await WordService.SignalAsync(_service.Folder.First!.Value, Signals.Kill);

        Assert.Equal("a joined b", await _service.AskAsync("b"));
    }

    /// <summary>Waits until the group takes no more checkpoints, and then until the change has caused one.</summary>
    private async Task ChangeAsync(Func<Task> change)
    {
        long last = await IdleAsync();
        await change();
        await _service.Doored.UntilAsync(() => _service.Doored.Newest > last, "the change has a checkpoint");
    }

    private async Task<long> IdleAsync()
    {
        using CancellationTokenSource patience = new(Doored.Patience);
        long last;
        do
        {
            last = _service.Doored.Newest;
            await Task.Delay(Quiet, patience.Token);
        }
        while (_service.Doored.Newest != last);
        return last;
    }
}
