using System.Diagnostics;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>A restart needs no executable, library, open file or directory of the machine.</summary>
[Trait("Category", "Integration")]
public sealed class SelfContainedTests
{
    private const string Installed = "env PYTHONHOME=/usr LD_LIBRARY_PATH=app app/python3";

    private const string UsesData = """
        jar = os.open("app/data.jar", os.O_RDONLY)
        shared = mmap.mmap(jar, 0, prot=mmap.PROT_READ)
        """;

    [Theory]
    [InlineData("replaced", true)]
    [InlineData("removed", false)]
    public Task A_program_restarts_after_an_upgrade(string change, bool hasParent) =>
        A_program_restarts_whatever_became_of_its_files(change, hasParent, isRunning: false);

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("touched", false, false)]
    [InlineData("overwritten", false, false)]
    [InlineData("removed", true, false)]
    [InlineData("replaced", true, true)]
    [InlineData("removed", false, true)]
    public async Task A_program_restarts_whatever_became_of_its_files(string change, bool hasParent, bool isRunning)
    {
        await using Scripted script = new();
        string app = Install(script);
        await script.StartAsync(UsesData, hasParent, Installed);
        if (isRunning)
        {
            Change(app, change);
            await script.Program.TakeAsync();
        }

        for (int life = 0; life < 2; life++)
        {
            await script.Program.KillAsync();
            Change(app, change);
            await script.Program.RestartAsync();
            Assert.Equal("b'oldold'", await script.AskAsync("os.pread(jar, 9, 4) + shared[4:]"));
            await script.Program.TakeAsync();
        }

        Assert.True(change is "touched" or "removed" || new FileInfo(app + "/libc.so.6").Length < 10);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_kernel_describes_the_restarted_process_as_the_first_one()
    {
        const string Question = "os.readlink('/proc/self/exe'), open('/proc/self/auxv', 'rb').read(), "
            + "open('/proc/self/stat').read().split()[25:28], open('/proc/self/stat').read().split()[44:51]";
        await using Scripted script = new();
        await script.StartAsync("");
        string before = await script.AskAsync(Question);
        await script.Program.TakeAsync();
        await script.Program.KillAsync();
        await script.Program.RestartAsync();
        Assert.Equal(before, await script.AskAsync(Question));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Content_is_stored_once_and_removed_when_no_checkpoint_needs_it()
    {
        const int Bytes = 4 << 20;
        await using Scripted script = new();
        await script.StartAsync("");
        long before = PackedBytes(script);
        byte[] content = new byte[Bytes];
        content.AsSpan().Fill(7);
        foreach (string name in new[] { "one", "two" })
        {
            await File.WriteAllBytesAsync(script.PathOf(name), content);
            await script.AskAsync($"({name} := open('{name}'))");
            await script.Program.TakeAsync();
            await script.Program.KillAsync();
            await script.Program.RestartAsync();
            await script.Program.TakeAsync();
            Assert.InRange(PackedBytes(script) - before, Bytes, Bytes * 1.1);
        }

        await script.AskAsync("one.close(), two.close()");
        for (int taken = 0; Directory.GetFiles(script.Program.Folder.Segments).Any(IsOfContent); taken++)
        {
            Assert.True(taken < 500, "the pack is kept");
            await script.Program.TakeAsync();
        }

        Assert.Equal("", (await script.TryAsync()).Reason);

        static bool IsOfContent(string path) => FileState.Under(path)?.Size is > Bytes and < Bytes + (64 << 10);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Directories_that_a_reboot_has_emptied_come_back(bool hasParent)
    {
        await using Scripted script = new();
        await script.StartAsync(
            """
            for name in "written", "read", "socket", "fifo", "open", "watched": os.makedirs("run/" + name)
            os.chmod("run/written", 0o1751)
            written = open("run/written/f", "w")
            with open("run/read/f", "w") as made: made.write("abc")
            read = open("run/read/f")
            listener = socket.socket(socket.AF_UNIX); listener.bind("run/socket/s"); listener.listen()
            os.mkfifo("run/fifo/f"); os.open("run/fifo/f", os.O_RDWR)
            os.open("run/open", os.O_RDONLY)
            libc = ctypes.CDLL(None); libc.inotify_add_watch(libc.inotify_init(), b"run/watched", 256)
            """,
            hasParent);
        await script.Program.KillAsync();
        Directory.Delete(script.PathOf("run"), recursive: true);
        Assert.Equal("", (await script.TryAsync()).Reason);
        Assert.False(Directory.Exists(script.PathOf("run")));
        await script.Program.RestartAsync();
        Assert.Equal("abc0o41751", await script.AskAsync("read.read() + oct(os.stat('run/written').st_mode)"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_program_that_follows_a_log_still_sees_what_is_appended()
    {
        await using Scripted script = new();
        await File.WriteAllTextAsync(script.PathOf("log"), "a");
        await script.StartAsync("log = open('log')");
        await script.Program.KillAsync();
        await File.AppendAllTextAsync(script.PathOf("log"), "b");
        await script.Program.RestartAsync();
        await File.AppendAllTextAsync(script.PathOf("log"), "c");
        Assert.Equal("abc", await script.AskAsync("log.read()"));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("log = open('log', 'a')")]
    [InlineData("")]
    public async Task What_others_have_appended_to_a_log_is_kept(string statements)
    {
        await using Scripted script = new();
        await File.WriteAllTextAsync(script.PathOf("log"), "before ");
        await script.StartAsync(statements);
        await script.AskAsync("open('log', 'a').write('own ')");
        await script.Program.KillAsync();
        await File.AppendAllTextAsync(script.PathOf("log"), "outsider");
        await script.Program.RestartAsync();
        Assert.Equal("before ", await File.ReadAllTextAsync(script.PathOf("log")));
        Assert.Equal("own outsider", await File.ReadAllTextAsync(script.Program.Folder.Undone + "/log.end"));
        Assert.Contains(script.Program.Log.ToArray(), line => line.Contains("log.end", StringComparison.Ordinal));
    }

    /// <summary>The code of a removed library and another kernel's vDSO are written, not mapped from files.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_program_restarts_where_no_memory_may_be_writable_and_executable()
    {
        await using Scripted script = new();
        string app = Install(script);
        await script.StartAsync("", python: Installed, jacket: "moved");
        Change(app, "removed");
        await script.Program.TakeAsync();
        await script.Program.KillAsync();
        const string Deny = "import ctypes, os, sys; PR_SET_MDWE = 65; "
            + "assert ctypes.CDLL(None).prctl(PR_SET_MDWE, 1, 0, 0, 0) == 0; os.execv(sys.argv[1], sys.argv[1:])";
        script.Program.Wrapper = ["python3", "-c", Deny];
        await script.Program.RestartAsync();
        Assert.Equal("True", await script.AskAsync("time.time() > 0"));
    }

    /// <summary>Most of them are gone when the program has resumed, and the server looks for them.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task Files_that_live_for_a_moment_are_in_the_checkpoint()
    {
        await using Scripted script = new();
        await script.StartAsync("""
            import itertools, threading
            def churn():
                for n in itertools.count():
                    with open(f"brief{n}", "w") as made: made.write(str(n))
                    with open(f"brief{n}") as read:
                        time.sleep(0.0005)
                        if read.read() != str(n): os._exit(3)
                    os.unlink(f"brief{n}")
            threading.Thread(target=churn).start()
            """);
        for (int life = 0; life < 2; life++)
        {
            await script.Program.KillAsync();
            Assert.Equal("", (await script.TryAsync()).Reason);
            await script.Program.RestartAsync();
            Assert.Equal("True", await script.AskAsync("threading.active_count() == 2"));
            await script.Program.TakeAsync();
        }
    }

    private static long PackedBytes(Scripted script)
    {
        using SegmentStore segments = SegmentStore.Open(new DiskDirectory(script.Program.Folder.Segments), true);
        return segments.All.Where(file => file.IsPack).Sum(file => file.Length);
    }

    private static string Install(Scripted script)
    {
        using Process self = Process.GetCurrentProcess();
        string app = Directory.CreateDirectory(script.PathOf("app")).FullName;
        File.Copy("/usr/bin/python3", app + "/python3");
        string libc = self.Modules.Cast<ProcessModule>().First(one => one.ModuleName == "libc.so.6").FileName;
        File.Copy(libc, app + "/libc.so.6");
        File.WriteAllText(app + "/data.jar", "PK\u0003\u0004old");
        return app;
    }

    private static void Change(string app, string change)
    {
        foreach (string file in Directory.GetFiles(app))
        {
            File.SetLastWriteTimeUtc(file, DateTime.UtcNow.AddDays(1));
            if (change is "removed" or "replaced")
            {
                File.Delete(file);
            }

            if (change is "overwritten" or "replaced")
            {
                File.WriteAllText(file, "PK\u0003\u0004new");
            }
        }
    }
}
