using System.Net;
using System.Net.Sockets;
using Ccr.Artemis.Groups.Doors;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>A group that talks to the outside without a door is not protected.</summary>
[Trait("Category", "Long")]
public sealed class MissingDoorTests : IAsyncLifetime
{
    private readonly WordService _service = new();

    private int Port => _service.Doored.Port;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task The_first_outside_client_ends_the_protection()
    {
        string code = $"""
            socket.socket().connect_ex(("127.0.0.1", {Port}))  # refused
            listener = listen({Port})
            for _ in range(3):
                with socket.create_connection(("127.0.0.1", {Port})), listener.accept()[0]: pass
            print("serves", flush=True); serve(listener)
            """;
        await _service.StartAsync([], code);
        await _service.Doored.UntilAsync(() => _service.Count("serves") == 1, "it has connected to itself");
        await _service.UntilProtectedAsync();

        Assert.Equal("a", await _service.AskAsync("a"));

        Assert.True(_service.Status.Has(StatusProblem.UncoveredSocket));
        await IsRefusedAsync($"--door 127.0.0.1:{Port}={Port}");
        _service.Up(["--accept-loss"], code);
        await _service.Doored.UntilAsync(() => _service.Restarts == 1, "it is resumed");
    }

    [Fact]
    public async Task So_does_a_connection_to_an_outside_server()
    {
        using TcpListener outside = new(IPAddress.Loopback, Port);
        outside.Start();
        await _service.StartAsync([], $"""
            print("listens", flush=True)
            while not os.path.exists("go"): time.sleep(0.05)
            socket.create_connection(("127.0.0.1", {Port})).close(); signal.pause()
            """);
        await _service.UntilProtectedAsync();

        _service.Doored.Work.Write("go", "");

        await IsRefusedAsync($"--door p:{Port}=127.0.0.1:{Port}");
    }

    [Fact]
    public async Task So_does_a_Unix_socket_that_bypasses_the_doors()
    {
        using Socket outside = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        outside.Bind(new UnixDomainSocketEndPoint(_service.PathOf("bank")));
        outside.Listen();
        NamedFiles.SetRights(_service.PathOf("bank"), 0x1FF);
        await _service.StartAsync("""
            def pay(): socket.socket(socket.AF_UNIX).connect("bank")
            serve(listen())
            """);
        await _service.UntilProtectedAsync();

        await _service.AskAsync("pay");

        await IsRefusedAsync("bypasses its doors");
    }

    private async Task IsRefusedAsync(string door)
    {
        await _service.Doored.UntilAsync(() => _service.Count(door) > 0, "it names the door");
        await WordService.SignalAsync(_service.Folder.First!.Value, Signals.Kill);

        Assert.Equal(1, await _service.Doored.Serving.WaitAsync(Doored.Patience));
        Assert.Equal((1, 0), (_service.Count("is not resumed"), _service.Restarts));
    }
}
