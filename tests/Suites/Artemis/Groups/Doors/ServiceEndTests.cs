using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>How a service ends under 'up': terminated, by an exit code, and by crashes that repeat.</summary>
[Trait("Category", "Long")]
public sealed class ServiceEndTests : IAsyncLifetime
{
    /// <summary>It responds with all words so far. The test's own files are outside its checkpoints.</summary>
    private const string Server = """
        import os, resource, signal, socket, time
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        words = open("saved").read().split() if os.path.exists("saved") else []
        def save(*_):
            time.sleep(0.5)
            with open("saved", "w") as file: file.write(" ".join(words))
            os._exit(0)
        signal.signal(signal.SIGTERM, save)
        def check(*_):
            if "doomed" in words and os.path.exists("trouble"): os.abort()
        signal.signal(signal.SIGALRM, check); signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
        listener = socket.create_server(("127.0.0.1", 80)); print("listens", flush=True)
        while True:
            with listener.accept()[0] as client:
                try: word = client.recv(99).decode().strip()
                except OSError: continue
                if word == "poison":
                    client.send(b"uncovered", socket.MSG_MORE); os._exit(3)  # it leaves at the exit
                words += word.split(); client.send(" ".join(words).encode())
        """;

    private Doored Group { get; } = new();

    public async ValueTask InitializeAsync() =>
        await File.WriteAllTextAsync(Path.Combine(Group.Work.Folder, "server.py"), Server);

    public async ValueTask DisposeAsync()
    {
        _ = Group.Group.Server is { } server ? Signals.Send(server, Signals.Kill) : 0;
        await Group.DisposeAsync();
    }

    [Theory]
    [InlineData("/usr/bin/python3 server.py; true")]
    [InlineData("trap 'exit 3' TERM; setsid -f /usr/bin/python3 server.py; sleep 600 & wait")]
    public async Task Terminate_signals_every_process_and_waits_for_all(string script)
    {
        await UpAsync(script);
        Assert.Equal("a", await Group.AskAsync("a"));

        Assert.Equal(0, await Group.CcrctlAsync("stop", "p", "--terminate"));

        Assert.Equal("a", await File.ReadAllTextAsync(Path.Combine(Group.Work.Folder, "saved")));
        Assert.Equal(0, await Group.Serving.WaitAsync(Doored.Patience));
        Assert.Equal(ProgramEnd.Exited, Group.Group.LastEnd);
    }

    /// <summary>SIGTERM would kill the worker before it has saved.</summary>
    [Theory]
    [InlineData("exec /usr/bin/python3 supervisor.py")]
    [InlineData("/usr/bin/python3 supervisor.py; true")]
    [InlineData("trap 'exit 0' TERM; /usr/bin/python3 supervisor.py; true")]
    public async Task Terminate_lets_a_supervisor_stop_its_worker(string script)
    {
        Group.Work.Write("supervisor.py", """
            import os, signal, time
            def save(*_): time.sleep(0.3); open("saved", "w").close(); os._exit(0)
            signal.signal(signal.SIGUSR1, save)
            if worker := os.fork():
                signal.signal(signal.SIGTERM, lambda *_: os.kill(worker, signal.SIGUSR1))
                print("listens", flush=True); os.wait(); os._exit(0)
            while True: signal.pause()
            """);
        await UpAsync(script);

        Assert.Equal(0, await Group.CcrctlAsync("stop", "p", "--terminate"));

        Assert.True(File.Exists(Path.Combine(Group.Work.Folder, "saved")), Group.Said);
    }

    /// <summary>Python runs a handler only when the call in which it waits has returned.</summary>
    [Fact]
    public async Task A_signal_during_a_checkpoint_interrupts_a_wait()
    {
        Group.Work.Write("waits.py", """
            import os, signal
            signal.signal(signal.SIGUSR1, lambda *_: print("handled", flush=True))
            makes_the_pause_longer = os.urandom(32 << 20)
            print("listens", flush=True); os.read(os.pipe()[0], 1)
            """);
        Group.Run("--", "/usr/bin/python3", "waits.py");
        await Group.UntilAsync(() => Count("listens") > 0, "the program waits");
        int pid = Group.Group.First!.Value;

        for (bool isSent = false; !isSent;)
        {
            Task<int> checkpoint = Task.Run(() => Group.CcrctlAsync("checkpoint", "p"));
            while (!isSent && !checkpoint.IsCompleted)
            {
                isSent = ProcessStatus.OfLiving(pid)!.Blocks(Signals.User1) && Signals.Send(pid, Signals.User1) == 0;
            }

            Assert.True(await checkpoint == 0, Group.Said);
        }

        await Group.UntilAsync(() => Count("handled") == 1, "the handler has run");
    }

    [Fact]
    public async Task A_later_up_resumes_the_program_once_the_cause_of_its_crashes_has_passed()
    {
        const string Script = "exec /usr/bin/python3 server.py";
        await UpAsync(Script);
        Assert.Equal("doomed", await Group.AskAsync("doomed"));
        Group.Work.Write("trouble", "");
        Assert.Equal(134, await Group.Serving.WaitAsync(Doored.Patience));
        File.Delete(Path.Combine(Group.Work.Folder, "trouble"));
        int before = Count("resumed from");

        Up(Script);

        await Group.UntilAsync(() => Count("resumed from") > before, "it is resumed");
        Assert.Equal("doomed b", await Group.AskAsync("b"));
    }

    /// <summary>Events that the program never reads keep all checkpoints from being taken.</summary>
    [Fact]
    public async Task A_client_is_reset_if_checkpoints_keep_being_rejected()
    {
        Group.Work.Write("server.py", """
            import ctypes; libc = ctypes.CDLL(None)
            libc.inotify_add_watch(libc.inotify_init(), b".", 256); open("unread", "w").close()

            """ + Server);
        await UpAsync("exec /usr/bin/python3 server.py");

        await using Stream client = await Group.CallAsync("a");

        await Assert.ThrowsAsync<IOException>(() => client.ReadAsync(new byte[9]).AsTask().WaitAsync(Doored.Patience));
        await Group.UntilAsync(() => Count("are reset, because checkpoints have failed") == 1, "it is logged");
    }

    /// <summary>The child would outlive the crash, and keep the group from ending.</summary>
    [Fact]
    public async Task An_exit_code_is_a_crash_and_a_request_that_repeats_it_is_dropped()
    {
        await UpAsync("sleep 600 & exec /usr/bin/python3 server.py");
        Assert.Equal("a", await Group.AskAsync("a"));
        await Group.UntilAsync(() => GroupStatus.Read(Group.Group, DateTimeOffset.UtcNow).IsProtected, "protected");

        await using Stream client = await Group.CallAsync("poison");

        await Assert.ThrowsAsync<IOException>(() => client.ReadAsync(new byte[9]).AsTask().WaitAsync(Doored.Patience));
        await Group.UntilAsync(() => Count("resumed from") == 4, "it is resumed without the request");
        Assert.Equal("a b", await Group.AskAsync("b"));
    }

    [Fact]
    public async Task Up_stops_after_repeated_crashes_and_starts_anew_only_when_told()
    {
        const string Script = "exec /usr/bin/python3 server.py";
        await UpAsync(Script);
        Assert.Equal(1, await Group.CcrctlAsync("reset", "p"));
        Assert.Equal("doomed", await Group.AskAsync("doomed"));
        Group.Work.Write("trouble", "");

        Assert.Equal(134, await Group.Serving.WaitAsync(Doored.Patience));
        Assert.Null(Group.Group.Door);
        Assert.Matches("--anew.*artemis reset p", GroupStatus.Read(Group.Group, DateTimeOffset.UtcNow).Why);
        Up(Script);
        Assert.Equal(117, await Group.Serving.WaitAsync(Doored.Patience));

        Assert.Equal(0, await Group.CcrctlAsync("reset", "p", "--resume"));
        Up(Script);
        Assert.Equal(134, await Group.Serving.WaitAsync(Doored.Patience));

        Assert.Equal(0, await Group.CcrctlAsync("reset", "p"));
        await UpAsync(Script);
        Assert.Equal("b", await Group.AskAsync("b"));
    }

    private int Count(string text) => Group.Said.Split(text).Length - 1;

    private void Up(string script) => Group.Up("--door", $"127.0.0.1:{Group.Port}=80", "--", "/bin/sh", "-c", script);

    private Task UpAsync(string script)
    {
        int before = Count("listens");
        Up(script);
        return Group.UntilAsync(() => Count("listens") > before, "the program listens");
    }
}
