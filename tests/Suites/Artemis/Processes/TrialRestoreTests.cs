using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>A trial restore fails where a restart would, and touches nothing of the running program.</summary>
[Trait("Category", "Integration")]
public sealed class TrialRestoreTests
{
    /// <summary>A second copy of this program would collide with each of these, or change it.</summary>
    private const string HoldsEverything = """
        log = open("log", "ab", 0); fcntl.flock(log, fcntl.LOCK_EX)
        read = open("script.py"); fcntl.flock(read, fcntl.LOCK_EX)
        fcntl.flock(os.open(".", os.O_RDONLY), fcntl.LOCK_EX)
        data = open("data", "w+b"); data.truncate(1); fcntl.lockf(data, fcntl.LOCK_EX)
        shared = mmap.mmap(data.fileno(), 1)
        os.mkfifo("fifo"); fifo = os.open("fifo", os.O_RDWR); os.write(fifo, b"once")
        unix = socket.socket(socket.AF_UNIX); unix.bind(os.path.abspath("socket")); unix.listen()
        abstract = socket.socket(socket.AF_UNIX); abstract.bind("\0" + os.getcwd())
        gone = open("gone", "w"); libc = ctypes.CDLL(None)
        libc.inotify_add_watch(libc.inotify_init(), b"gone", 2); os.unlink("gone")
        tcp = socket.create_server(("127.0.0.1", 0))
        """;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_passes_beside_the_running_program_and_changes_nothing(bool hasParent)
    {
        await using Scripted script = new();
        await script.StartAsync(HoldsEverything, hasParent);
        await script.AskAsync("log.write(b'later'), shared.write(b'x')");
        FileState?[] before = States();

        TrialReport report = await script.TryAsync();

        Assert.Equal((TrialState.Passed, ""), (report.State, report.Reason));
        Assert.Empty(report.MissingDirectories);
        Assert.Equal(before, States());
        Assert.Equal("b'oncex'", await script.AskAsync("os.read(fifo, 99) + shared[:]"));
        Assert.Equal("[]", await script.AskAsync("__import__('select').select([unix, tcp], [], [], 0)[0]"));
        await script.Program.TakeAsync();

        FileState?[] States() => [.. Directory.GetFileSystemEntries(script.PathOf("")).Order().Select(FileState.Under)];
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("a file for a directory", "sub', where another kind of file is")]
    [InlineData("a file for a socket", "socket', where another kind of file is")]
    [InlineData("no watched file", "watched' does not exist here")]
    [InlineData("a damaged pack", "is damaged")]
    [InlineData("another process ID", "the process has another id")]
    public async Task It_fails_where_a_restart_fails(string defect, string reason)
    {
        await using Scripted script = new();
        await script.StartAsync("""
            os.mkdir("sub"); log = open("sub/log", "w")
            unix = socket.socket(socket.AF_UNIX); unix.bind("socket")
            open("watched", "w").close()
            libc = ctypes.CDLL(None); libc.inotify_add_watch(libc.inotify_init(), b"watched", 2)
            with open("input", "w") as made: made.write("5e1f7c" * 999)
            read = open("input")
            """);
        await script.Program.KillAsync();
        Plant(script, defect);

        TrialReport report = await script.TryAsync();

        Assert.Equal(TrialState.Failed, report.State);
        Assert.Contains(reason, report.Reason, StringComparison.Ordinal);
        await Assert.ThrowsAsync<CheckpointFailedException>(() => script.Program.RestartAsync());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task It_is_postponed_without_memory_and_during_a_restart()
    {
        await using Scripted script = new();
        await script.StartAsync("");
        GroupFolder folder = script.Program.Folder;
        TrialReport report = await new TrialRestore(folder, TimeProvider.System) { AvailableMemory = () => 5 << 20 }
            .RunAsync(CancellationToken.None);
        Assert.Equal(TrialState.Postponed, report.State);
        Assert.Contains("5 MiB are available", report.Reason, StringComparison.Ordinal);

        folder.NoteRestarting(true);
        report = await script.TryAsync();
        Assert.Equal((TrialState.Postponed, "A restart of the group is in progress."), (report.State, report.Reason));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void The_tightest_cgroup_limits_the_available_memory()
    {
        using Work root = new();
        Directory.CreateDirectory(root.Folder + "/proc/self");
        Directory.CreateDirectory(root.Folder + "/sys/fs/cgroup/slice/unit");
        root.Write("proc/meminfo", "MemFree: 1 kB\nMemAvailable:    8 kB\n");
        root.Write("proc/self/cgroup", "0::/slice/unit\n");
        root.Write("sys/fs/cgroup/slice/unit/memory.max", "max\n");
        Assert.Equal(8192, FreeMemory.Bytes(root.Folder));

        root.Write("sys/fs/cgroup/slice/memory.max", "5000\n");
        root.Write("sys/fs/cgroup/slice/memory.current", "4000\n");
        root.Write("sys/fs/cgroup/slice/memory.stat", "inactive_file 200\nactive_file 30\n");
        Assert.Equal(1230, FreeMemory.Bytes(root.Folder));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task It_is_repeated_for_a_new_resource_and_when_the_machine_changes()
    {
        await using Scripted script = new();
        Directory.CreateDirectory(script.PathOf("app"));
        File.Copy("/usr/bin/python3", script.PathOf("app/python3"));
        await script.StartAsync("", python: "env PYTHONHOME=/usr app/python3");
        await using TrialScheduler trials = new(script.Program.Server.Options, script.Program.Server.Store);
        await UntilAsync(report => report.State == TrialState.Passed);
        long first = trials.Report.Checkpoint;

        await script.AskAsync("os.eventfd(0)");
        await script.Program.TakeAsync();
        await UntilAsync(report => report.State == TrialState.Passed && report.Checkpoint > first);

        await script.AskAsync("os.ftruncate(1, 8 << 20)");
        long second = trials.Report.Checkpoint;
        await script.Program.TakeAsync();
        await UntilAsync(report => report.State == TrialState.Passed && report.Checkpoint > second);

        Directory.Delete(script.PathOf("app"), recursive: true);
        await UntilAsync(report => report.MissingDirectories.SequenceEqual([script.PathOf("app")]));

        Task UntilAsync(Func<TrialReport, bool> holds) =>
            Until.TrueAsync(() => holds(trials.Report), "the trial restore reports", 180_000);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_failure_of_a_manual_trial_reaches_the_status()
    {
        await using Scripted script = new();
        await script.StartAsync("");
        await using TrialScheduler trials = new(script.Program.Server.Options, script.Program.Server.Store);
        await Until.TrueAsync(() => trials.Report.State == TrialState.Passed, "the first trial passes", 180_000);
        Plant(script, "another process ID");

        Assert.Equal(TrialState.Failed, (await script.TryAsync()).State);

        await Until.TrueAsync(() => trials.Report.State == TrialState.Failed, "the server knows", 30_000);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Growth_calls_for_another_trial_and_so_does_a_lack_of_memory()
    {
        await using Scripted script = new();
        await script.StartAsync("kept = []");
        ResourceUsage small = await UsageAsync();
        await script.AskAsync("kept.append(b'x' * (48 << 20))");
        await script.Program.TakeAsync();
        await script.Program.KillAsync();
        long available = 200 << 20;
        TrialRestore trial = new(script.Program.Folder, TimeProvider.System) { AvailableMemory = () => available };
        Assert.Equal(TrialState.Passed, (await trial.RunAsync(CancellationToken.None)).State);

        Assert.True(trial.Usage!.HasOutgrown(small));
        Assert.False(small.HasOutgrown(trial.Usage));
        Assert.False(trial.IsInQuestion(trial.Usage));
        Assert.True(trial.IsInQuestion(trial.Usage with { MemoryBytes = 200 << 20 }));
        available = 100 << 20;
        Assert.True(trial.IsInQuestion(trial.Usage));

        async Task<ResourceUsage> UsageAsync()
        {
            TrialRestore first = new(script.Program.Folder, TimeProvider.System);
            await first.RunAsync(CancellationToken.None);
            return first.Usage!;
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_released_jacket_is_reported_and_not_run()
    {
        using ReleasedCheckpoint released = await ReleasedCheckpoint.OfSecondReleaseAsync();
        TrialReport report = await TrialRestore.RunAsync(
            new GroupFolder(released.PathOf("groups"), "pipeline"), TimeProvider.System, CancellationToken.None);
        Assert.Equal(TrialState.OldJacket, report.State);
    }

    private static void Plant(Scripted script, string defect)
    {
        GroupFolder folder = script.Program.Folder;
        switch (defect)
        {
            case "a file for a directory":
                Directory.Delete(script.PathOf("sub"), recursive: true);
                File.WriteAllText(script.PathOf("sub"), "");
                break;
            case "a file for a socket":
                File.Move(script.PathOf("script.py"), script.PathOf("socket"), overwrite: true);
                break;
            case "no watched file":
                File.Delete(script.PathOf("watched"));
                break;
            case "a damaged pack":
                File.Delete(script.PathOf("input"));
                Flip(Path.Combine(folder.Segments, SegmentFile.NameOf(1)), bytes => bytes.IndexOf("5e1f7c5e1f7c"u8));
                break;
            default:
                Flip(folder.LaunchRecord, _ => 20);
                break;
        }
    }

    private static void Flip(string path, Func<byte[], int> offsetIn)
    {
        byte[] bytes = File.ReadAllBytes(path);
        bytes[offsetIn(bytes)] ^= 1;
        using FileStream file = new(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        file.Write(bytes);
    }
}
