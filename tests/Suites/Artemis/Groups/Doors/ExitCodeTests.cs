using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>Which exits of a program under 'up' keep its checkpoints.</summary>
[Trait("Category", "Long")]
public sealed class ExitCodeTests : IAsyncLifetime
{
    /// <summary>It responds with all words so far, and fails while the test's file "trouble" exists.</summary>
    private const string Server = """
        import os, signal, socket
        signal.signal(signal.SIGTERM, lambda *_: os._exit(1))
        words, listener = [], socket.create_server(("127.0.0.1", 80))
        listener.settimeout(0.02); print("listens", flush=True)
        while not os.path.exists("trouble"):
            try:
                with listener.accept()[0] as client:
                    words += client.recv(99).decode().split(); client.send(" ".join(words).encode())
            except OSError: pass
        raise OSError("a passing failure")
        """;

    private Doored Group { get; } = new();

    public async ValueTask InitializeAsync()
    {
        Up();
        await Group.UntilAsync(() => Count("listens") == 1, "the program listens");
        Assert.Equal("a", await Group.AskAsync("a"));
    }

    public async ValueTask DisposeAsync()
    {
        _ = Group.Group.Server is { } server ? Signals.Send(server, Signals.Kill) : 0;
        await Group.DisposeAsync();
    }

    [Fact]
    public async Task An_exception_is_a_crash_and_the_memory_outlasts_a_crash_loop()
    {
        Group.Work.Write("trouble", "");

        Assert.Equal(1, await Group.Serving.WaitAsync(Doored.Patience));
        Assert.Equal(GroupStatus.KeepsCrashing(Group.Group), GroupStatus.NotRunning(Group.Group).Text);
        File.Delete(Path.Combine(Group.Work.Folder, "trouble"));
        int before = Count("resumed from");
        Up();

        await Group.UntilAsync(() => Count("resumed from") > before, "it is resumed");
        Assert.Equal("a b", await Group.AskAsync("b"));
    }

    [Fact]
    public async Task A_failure_after_terminate_is_no_crash()
    {
        Assert.Equal(0, await Group.CcrctlAsync("stop", "p", "--terminate"));

        Assert.Equal(0, await Group.Serving.WaitAsync(Doored.Patience));
        Assert.Equal((ProgramEnd.Exited, 0), (Group.Group.LastEnd, Count("That is a crash")));
    }

    private int Count(string text) => Group.Said.Split(text).Length - 1;

    private void Up() => Group.Up("--door", $"127.0.0.1:{Group.Port}=80", "--", "/usr/bin/python3", "-c", Server);
}
