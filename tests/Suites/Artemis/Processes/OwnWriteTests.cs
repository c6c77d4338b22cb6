using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>The calling thread makes each write to a tracked file, so nothing of the write outlives it.</summary>
public sealed class OwnWriteTests
{
    private const string Setup = TrackedFile.Functions + """
        import threading
        MIB = 1 << 20; libc = ctypes.CDLL(None)
        fd = os.open("file", os.O_RDWR | os.O_CREAT); os.write(fd, b"x" * 16 * MIB)
        def logged(): os.pwrite(fd, os.urandom(16), 0)
        def next_id(): thread = threading.Thread(); thread.start(); thread.join(); return thread.native_id
        def processes_started():
            done = threading.Event(); other = threading.Thread(target=done.wait); other.start()
            first = next_id(); logged(); count = next_id() - first - 1
            done.set(); other.join(); return count
        def write_slowly():
            slow = os.open("file", os.O_WRONLY | os.O_DSYNC); data = os.urandom(16 * MIB)
            while True: os.pwrite(slow, data, 0)
        def worker(end):
            if pid := os.fork(): return pid
            fcntl.flock(os.open("file", os.O_RDONLY), fcntl.LOCK_EX); before = os.pread(fd, 16, 0)
            threading.Thread(target=write_slowly).start()
            while os.pread(fd, 16, 0) == before: pass
            end()
        def take_over(end):
            os.waitpid(worker(end), 0)
            return libc.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        def children_after_exec():
            out, into = os.pipe(); pid = worker(lambda: os.execlp("sleep", "sleep", "999"))
            os.close(into); os.read(out, 1)
            with open(f"/proc/{pid}/task/{pid}/children") as file: return len(file.read().split())
        """;

    [Fact]
    [Trait("Category", "Integration")]
    public Task A_write_starts_no_process() => AssertZeroAsync("processes_started()");

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("os._exit(0)")]
    [InlineData("os.kill(os.getpid(), 9)")]
    public Task A_worker_that_was_reaped_during_a_write_holds_no_lock(string end) =>
        AssertZeroAsync($"take_over(lambda: {end})");

    [Fact]
    [Trait("Category", "Long")]
    public Task An_exec_during_a_write_leaves_no_child() => AssertZeroAsync("children_after_exec()");

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_jacket_of_0_4_0_starts_no_process_and_loses_no_write()
    {
        await using Scripted script = new();
        await script.StartAsync(Setup, jacket: (await Release.OfAsync(Release.Fifth)).Jacket);
        for (int round = 0; round < 10; round++)
        {
            Assert.Equal("0", await script.AskAsync("processes_started()"));
            await script.Program.TakeAsync();
        }

        string saved = await script.AskAsync("os.pread(fd, 16, 0)");
        await script.AskAsync("logged()");
        await script.Program.KillAsync();
        await script.Program.RestartAsync();

        Assert.Equal(saved, await script.AskAsync("os.pread(fd, 16, 0)"));
        Assert.True(await AdvisesFreshStartAsync(script));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_current_jacket_needs_no_fresh_start()
    {
        await using Scripted script = new();
        await script.StartAsync("");

        Assert.False(await AdvisesFreshStartAsync(script));
    }

    private static async Task<bool> AdvisesFreshStartAsync(Scripted script)
    {
        IReadOnlyList<string> notes = [];
        await Until.TrueAsync(
            () => (notes = GroupStatus.Read(script.Program.Folder, DateTimeOffset.UtcNow).Notes).Count > 0,
            "the status has notes", 60_000);
        return notes.Any(note => note.Contains("fresh start", StringComparison.Ordinal));
    }

    private static async Task AssertZeroAsync(string expression)
    {
        await using Scripted script = new();
        await script.StartAsync(Setup);
        await TrackedFile.WarmUpAsync(script, "logged");

        Assert.Equal("0", await script.AskAsync(expression));
        await script.Program.TakeAsync();
    }
}
