using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>The home sees the end of a part's connection, unless a kill of the part has closed it.</summary>
[Trait("Category", "Long")]
public sealed class PartEndTests : IAsyncLifetime
{
    private const int Continue = 18, Stop = 19;

    private readonly Work _work = new();
    private readonly Machine _tokyo;
    private readonly Machine _osaka;

    public PartEndTests() => (_tokyo, _osaka) = (new("tokyo", _work.Folder), new("osaka", _work.Folder));

    [Fact]
    public async Task A_kill_that_is_reported_late_does_not_let_the_home_end_normally()
    {
        await StartAsync("time.sleep(600)");
        await Until.TrueAsync(() => _work.Said() == "connected\n", "the parts are connected", limitMs: 60_000);
        int init = _osaka.Group.Init!.Value;

        // A stopped process 1 cannot report the kill, as on an overloaded machine.
        Assert.Equal(0, Signals.Send(init, Stop));
        await Until.TrueAsync(() => ProcessStatus.OfLiving(init)!.IsStopped, "process 1 is stopped");
        _osaka.KillProgram();
        await Task.Delay(2_000);
        Assert.Equal(0, Signals.Send(init, Continue));

        Assert.Equal((137, "connected\n"), (await _tokyo.EndAsync(), _work.Said()));
    }

    [Theory]
    [InlineData("if os.fork(): os._exit(0)\nwhile os.getppid() != 1: time.sleep(0.02)\nclose()")]
    [InlineData("threading.Timer(0.5, close).start()\nctypes.CDLL(None).pthread_exit(0)")]
    public async Task What_outlives_the_first_process_or_its_main_thread_can_close_a_connection(string part)
    {
        await StartAsync(part);

        Assert.Equal((0, "connected\nclosed\n"), (await _tokyo.EndAsync(), _work.Said()));
        Assert.NotNull(_osaka.Group.Member);
    }

    public async ValueTask InitializeAsync()
    {
        await _tokyo.StartAsync(null);
        await _osaka.StartAsync(_tokyo);
    }

    public async ValueTask DisposeAsync()
    {
        await _osaka.DisposeAsync();
        await _tokyo.DisposeAsync();
        _work.Dispose();
    }

    /// <summary>The home calls from the start, so the part's kernel refuses it before the program runs.</summary>
    private async Task StartAsync(string part)
    {
        _work.Write("home.py", """
            import socket, time
            while True:
                part = socket.socket()
                part.settimeout(0.01)
                if not part.connect_ex(("198.18.0.2", 7000)):
                    break
                part.close()
                time.sleep(0.002)
            part.settimeout(None)
            part.sendall(b"x")
            part.recv(1)
            print("connected", flush=True)
            part.recv(1)
            print("closed", flush=True)
            """);
        _work.Write("part.py", $"""
            import contextlib, ctypes, os, socket, threading, time
            server = socket.create_server(("", 7000))
            while True:  # the home may have given up on a call
                home = server.accept()[0]
                with contextlib.suppress(ConnectionError):
                    if home.recv(1):
                        break
            home.sendall(b"x")
            def close():
                home.close()
                time.sleep(600)
            {part}
            """);
        _tokyo.Begin("run", "--group", "p", "--listen", "127.0.0.1:0", "--", "sh", "-c", "python3 home.py > output");
        await Until.TrueAsync(() => _tokyo.Group.Member is not null, "the group runs", limitMs: 60_000);
        _osaka.Begin("join", "p", "--at", "tokyo", "--as", "198.18.0.2", "--", "python3", "part.py");
    }
}
