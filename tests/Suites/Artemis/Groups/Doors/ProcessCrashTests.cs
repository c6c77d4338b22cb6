using Ccr.Artemis.Checkpoints.Server;
using Ccr.Artemis.Groups.Doors;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>The end of any process of a service loses nothing that was acknowledged, and causes no loop.</summary>
[Trait("Category", "Long")]
public sealed class ProcessCrashTests : IAsyncLifetime
{
    private const int Quit = 3, Abort = 6, User1 = 10, Fault = 11;
    private const string Single = "serve(listen())";
    private const string Worker = "listener = listen(); supervise(lambda: serve(listener))";

    /// <summary>It refuses all requests during its shutdown, which is long enough for a checkpoint.</summary>
    private const string Graceful = """
        for one in 3, 6, 15: signal.signal(one, lambda *_: (words.clear(), time.sleep(3), os._exit(0)))
        serve(listen())
        """;

    private readonly WordService _service = new();

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Theory]
    [InlineData(Single, "$SERVER & exec sleep 600", Signals.Kill)]
    [InlineData(Single, "setsid -f $SERVER; exec sleep 600", Fault)]
    [InlineData(Single, "$SERVER | cat", Signals.Kill)]
    [InlineData(Worker, "exec $SERVER", Signals.Kill)]
    [InlineData(Graceful, "exec $SERVER", Signals.Terminate)]
    [InlineData(Graceful, "exec $SERVER", Abort)]
    [InlineData(Graceful, "$SERVER & exec sleep 600", Quit)]
    public async Task A_signal_from_outside_takes_the_group_back(string code, string script, int signal)
    {
        await _service.StartAsync(code, script);
        Assert.Equal("a", await _service.AskAsync("a"));

        await _service.SignalServerAsync(signal);
        Assert.Equal("a b", await _service.AskAsync("b"));
        await _service.SignalServerAsync(Signals.Kill);

        Assert.Equal("a b c", await _service.AskAsync("c"));
    }

    [Theory]
    [InlineData(0, Single, "exec $SERVER")]
    [InlineData(1, Single, "$SERVER & exec sleep 600")]
    [InlineData(1, Worker, "exec $SERVER")]
    public async Task A_request_that_ends_the_server_is_dropped(int exitCode, string code, string script)
    {
        await _service.StartAsync($"def poison(): os._exit({exitCode})\n{code}", script);
        Assert.Equal("a", await _service.AskAsync("a"));

        int? door = _service.Folder.Door;
        await Assert.ThrowsAsync<IOException>(() => _service.AskAsync("poison"));

        Assert.Equal("a b", await _service.AskAsync("b")); // it waits at the door for the restart
        Assert.Equal(door, _service.Folder.Door);
    }

    /// <summary>The jacket blocks all signals during a pause, so a checkpoint finds them pending.</summary>
    [Theory]
    [InlineData(Abort)]
    [InlineData(User1)]
    public async Task A_fatal_signal_during_a_pause_is_in_no_checkpoint(int signal)
    {
        await _service.StartAsync(Single);
        Assert.Equal("a", await _service.AskAsync("a"));
        (int pid, int door) = (_service.Folder.First!.Value, _service.Folder.Door!.Value);
        Assert.Equal(0, Signals.Send(door, Signals.Stop)); // the next pause waits for the door
        Task<int> checkpoint = _service.Doored.CcrctlAsync("checkpoint", "p");
        await _service.Doored.UntilAsync(
            () => ProcessStatus.OfLiving(pid)?["SigBlk"].StartsWith("fff", StringComparison.Ordinal) == true,
            "the program is paused");

        Assert.Equal(0, Signals.Send(pid, signal));
        Assert.Equal(0, Signals.Send(door, Signals.Continue));
        await checkpoint;

        Assert.Equal("a b", await _service.AskAsync("b"));
    }

    [Fact]
    public async Task A_periodic_checkpoint_of_a_failing_program_is_passed_over()
    {
        await _service.StartAsync([.. _service.Door, "--every", "3s"], """
            def fail():
                while not os.path.exists("trouble"): time.sleep(0.02)
                print("fails", flush=True)
                while not os.path.exists("end"): time.sleep(0.02)
                os._exit(1)
            threading.Thread(target=fail).start()
            serve(listen())
            """);
        Assert.Equal("a", await _service.AskAsync("a"));
        long good = _service.Doored.Newest;
        await _service.Doored.UntilAsync(() => _service.Doored.Newest > good, "a periodic checkpoint has committed");
        good = _service.Doored.Newest;
        _service.Doored.Work.Write("trouble", "");
        await _service.Doored.UntilAsync(
            () => _service.Count("fails") == 1 && _service.Doored.Newest > good, "a checkpoint has the failure");

        File.Delete(_service.PathOf("trouble"));
        _service.Doored.Work.Write("end", "");

        await _service.Doored.UntilAsync(() => _service.Restarts == 4, "it has crashed four times");
        Assert.Equal("a b", await _service.AskAsync("b"));
    }

    [Fact]
    public async Task A_checkpoint_with_an_edited_file_is_not_passed_over()
    {
        Directory.CreateDirectory(_service.PathOf("data"));
        NamedFiles.SetRights(_service.PathOf("data"), 0x1FF);
        await _service.StartAsync([.. _service.Door, "--every", "3s", "--files", "data"], """
            threading.Thread(target=lambda: [time.sleep(0.02) for _ in iter(int, 1)]).start()
            serve(listen())
            """);
        await _service.Doored.UntilAsync(() => QuietCheckpoints.EarliestOf(_service.Folder) > 0, "it is quiet");
        long before = _service.Doored.Newest;

        _service.Doored.Work.Write("data/settings", "new");

        await _service.Doored.UntilAsync(
            () => _service.Doored.Newest > before + 1 && QuietCheckpoints.EarliestOf(_service.Folder) > 0,
            "it is quiet again");
        Assert.True(QuietCheckpoints.EarliestOf(_service.Folder) > before);
    }

    [Fact]
    public async Task A_child_that_crashes_again_is_left_to_its_parent()
    {
        await _service.StartAsync("""
            def convert(): return subprocess.run(["/bin/sh", "-c", "sleep 3 & wait; kill -SEGV $$"]).returncode
            serve(listen())
            """);
        Assert.Equal("a", await _service.AskAsync("a"));

        Assert.Equal($"{-Fault}", await _service.AskAsync("convert"));

        Assert.Equal("a b", await _service.AskAsync("b"));
        Assert.InRange(_service.Restarts, 0, 2); // a busy machine has no checkpoint of the child, or repeats late
        await _service.UntilProtectedAsync();
    }

    [Fact]
    public async Task An_end_that_the_group_has_wanted_causes_no_restart()
    {
        await _service.StartAsync("""
            children = []
            def start():
                for script in ["exec sleep 99"] * 4 + ["read x; exit 3", "exec yes", "exec timeout -sKILL 99 cat"]:
                    children.append(subprocess.Popen(
                        ["/bin/sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0))
                children.append(subprocess.Popen([sys.executable, "-c", "import socket, signal, os; "
                    "signal.signal(15, lambda *_: os._exit(143)); s = socket.create_server(('', 81)); "
                    "print(flush=True); signal.pause()"], stdout=subprocess.PIPE))
                children[-1].stdout.readline()
            def end():
                killed, terminated, grouped, by_descriptor, failing, piped, timed, server = children
                killed.kill(); terminated.terminate(); os.killpg(grouped.pid, 9); server.terminate()
                signal.pidfd_send_signal(os.pidfd_open(by_descriptor.pid), 9)
                failing.stdin.close(); piped.stdout.close()
                while not open(f"/proc/{timed.pid}/task/{timed.pid}/children").read(): time.sleep(0.01)
                timed.send_signal(signal.SIGALRM)
                return [one.wait() for one in children]
            serve(listen())
            """);
        await _service.AskAsync("start");

        Assert.Equal("[-9, -15, -9, -9, 3, -13, -9, 143]", await _service.AskAsync("end"));

        Assert.Equal(0, _service.Count("Restarting it"));
    }

    [Fact]
    public async Task A_job_goes_back_if_a_stage_of_its_pipeline_is_killed()
    {
        await _service.StartAsync(
            [], """
            print("listens", file=sys.stderr, flush=True)
            while not os.path.exists("go"): time.sleep(0.05)
            print("the result")
            """, "$SERVER | cat");
        await _service.UntilProtectedAsync();

        await WordService.SignalAsync(
            ProcessTree.Below(_service.Folder.Init!.Value)
                .Single(pid => ProcessStatus.OfLiving(pid)?["Name"] == "python3"),
            Signals.Kill);
        _service.Doored.Work.Write("go", "");

        Assert.Equal(0, await _service.Doored.Serving.WaitAsync(Doored.Patience));
        Assert.Equal(1, _service.Count("the result"));
    }

    [Fact]
    [Needs("root")]
    public async Task An_unchanged_file_of_another_user_blocks_no_restart()
    {
        await File.WriteAllTextAsync(_service.PathOf("README"), new string('x', 100_000));
        NamedFiles.SetRights(_service.PathOf("README"), 0b110_100_100);
        await _service.StartAsync([.. _service.Door, "--files", "."], Single);
        Assert.Equal("a", await _service.AskAsync("a"));
        await _service.UntilProtectedAsync();

        await _service.SignalServerAsync(Signals.Kill);

        Assert.Equal("a b", await _service.AskAsync("b"));
    }

    [Fact]
    public async Task Ctrl_C_keeps_the_checkpoints_of_a_service()
    {
        const string Code = $"signal.signal(signal.SIGINT, lambda *_: os._exit(0))\n{Single}";
        await _service.StartAsync(Code);
        Assert.Equal("a", await _service.AskAsync("a"));

        _ = Signals.Send(_service.Folder.Server!.Value, Signals.Interrupt);
        Assert.Equal(130, await _service.Doored.Serving.WaitAsync(Doored.Patience));
        _service.Up(_service.Door, Code);

        await _service.Doored.UntilAsync(() => _service.Restarts == 1, "it is resumed");
        Assert.Equal("a b", await _service.AskAsync("b"));
    }

    [Theory]
    [InlineData("sys.exit(1)", 1)]
    [InlineData("os.abort()", 134)]
    public async Task A_service_that_has_never_responded_starts_from_the_beginning(string failure, int exitCode)
    {
        string code = $"""
            setting = open("setting").read()
            while not os.path.exists("go"): time.sleep(0.05)
            if setting != "good": {failure}
            {Single}
            """;
        _service.Doored.Work.Write("setting", "typo");
        _service.Up(_service.Door, code);
        await _service.UntilProtectedAsync();
        _service.Doored.Work.Write("go", "");
        Assert.Equal(exitCode, await _service.Doored.Serving.WaitAsync(Doored.Patience));

        _service.Doored.Work.Write("setting", "good");
        await _service.StartAsync(code);

        Assert.Equal(("a", 0), (await _service.AskAsync("a"), _service.Restarts));
    }
}
