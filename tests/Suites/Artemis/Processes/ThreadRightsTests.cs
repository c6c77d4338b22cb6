using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>A restart gives each thread the rights of process 1. So a thread with fewer gets no checkpoint.</summary>
[Trait("Category", "Integration")]
[Needs("root")]
public sealed class ThreadRightsTests
{
    private const string Worker = """
        import concurrent.futures
        libc, worker = ctypes.CDLL(None), concurrent.futures.ThreadPoolExecutor(1)
        def in_worker(work): return worker.submit(work).result()
        in_worker(os.getpid)
        """;

    /// <summary>119 is setresgid, which glibc would apply to all threads. 24 is PR_CAPBSET_DROP.</summary>
    [Theory]
    [InlineData("libc.setfsuid(65534)", false, "its user ID")]
    [InlineData("libc.syscall(119, 65534, 65534, 65534)", true, "its group ID")]
    [InlineData("libc.prctl(24, 13, 0, 0, 0)", false, "bounding set")]
    [InlineData("libc.unshare(0x40000000)", false, "net namespace")]
    [InlineData("libc.unshare(0x200) or libc.chroot(b'/usr')", false, "chroot")]
    public async Task A_restriction_of_one_thread_rejects_the_checkpoint(string change, bool hasParent, string named)
    {
        await using Scripted script = new();
        await script.StartAsync(Worker, hasParent);

        Assert.Equal("0", await script.AskAsync($"in_worker(lambda: {change})"));

        Assert.Contains(named, $"{await script.Program.CheckpointAsync()}", StringComparison.Ordinal);
        Assert.Equal("1", await script.AskAsync("1"));
    }

    [Fact]
    public async Task A_checkpoint_is_taken_again_once_the_thread_has_its_user_back()
    {
        await using Scripted script = new();
        await script.StartAsync(Worker);
        await script.AskAsync("in_worker(lambda: libc.setfsuid(65534))");
        Assert.False((await script.Program.CheckpointAsync()).IsCommitted);

        await script.AskAsync("in_worker(lambda: libc.setfsuid(0))");
        await script.RestartFromNowAsync();

        Assert.Equal("0", await script.AskAsync("in_worker(lambda: libc.setfsuid(-1))"));
    }
}
