using System.Security.Cryptography;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>A checkpoint reads only what was written to a large file, and still has every write (ADR 40).</summary>
public sealed class WriteTrackingTests
{
    private const string Setup = TrackedFile.Functions + """
        import resource, signal, subprocess, threading
        os.makedirs("data", exist_ok=True); MIB = 1 << 20
        libc = ctypes.CDLL(None); libc.fopen.restype = ctypes.c_void_p
        with open("data/file", "wb") as file: file.write(os.urandom(16 * MIB))
        fd = os.open("data/file", os.O_RDWR); log = os.open("data/file", os.O_WRONLY | os.O_APPEND)
        def new(): return os.urandom(5000)
        def pwrite(): os.pwrite(fd, new(), 100)
        def write(): os.lseek(fd, MIB + 7, 0); os.write(fd, new()); os.writev(fd, [new(), new()])
        def append(): os.write(log, new()); os.pwritev(fd, [new()], os.fstat(fd).st_size + 9000)
        def threads():
            every = [threading.Thread(target=lambda n=n: [os.pwrite(fd, new(), n * MIB + i) for i in range(9)])
                     for n in range(4)]
            [one.start() for one in every]; [one.join() for one in every]
        def mapped(): memory[2 * MIB:2 * MIB + 5000] = new()
        def stdio():
            stream = ctypes.c_void_p(libc.fopen(b"data/file", b"r+"))
            libc.fseek(stream, 3 * MIB, 0); libc.fwrite(new(), 1, 5000, stream); libc.fclose(stream)
        def inline(): libc.syscall(18, fd, new(), 5000, ctypes.c_long(4 * MIB))
        def hole(): libc.fallocate(fd, 3, ctypes.c_long(5 * MIB), ctypes.c_long(8192)); inline()
        def truncate(): size = os.fstat(fd).st_size; os.ftruncate(fd, size - 9000); os.ftruncate(fd, size)
        def copy(): os.copy_file_range(fd, fd, 5000, 0, 6 * MIB)
        def moment():
            with mmap.mmap(fd, 8 * MIB) as other: other[7 * MIB:7 * MIB + 5000] = new()
        def child():
            if os.fork(): os.wait(); return
            (memory if "memory" in globals() else mmap.mmap(fd, 0))[8 * MIB:8 * MIB + 5000] = new(); os._exit(0)
        def again():
            global memory
            memory[9 * MIB:9 * MIB + 5000] = new(); memory.close(); memory = mmap.mmap(fd, 16 * MIB)
        def evicted():
            memory[10 * MIB:10 * MIB + 5000] = new(); memory.flush(); memory.madvise(mmap.MADV_DONTNEED); drop()
        def reopen():
            os.close(os.open("data/file", os.O_RDONLY))
            with open("data/file", "r+b") as file: file.write(new())
        def fork(): os.fork() or os._exit(0); os.wait(); pwrite()
        def processes(): os.fork() or (write(), os._exit(0)); os.wait()
        """;

    private const string Map = "\nmemory = mmap.mmap(fd, 16 * MIB); memory.madvise(mmap.MADV_RANDOM)";
    private const string View = "\nlibc.mmap(None, 16 * MIB, mmap.PROT_READ, mmap.MAP_SHARED, fd, ctypes.c_long(0))";

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("", "pwrite write append reopen fork threads stdio truncate processes")]
    [InlineData(View, "pwrite append")]
    public Task Only_what_was_written_is_read(string more, string ways) =>
        ReadsLittleAsync(more, ways, hasParent: false);

    /// <summary>Only root's server can rule out that another user has mapped the file too.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [Needs("root")]
    [InlineData(false)]
    [InlineData(true)]
    public Task So_it_is_for_a_mapping(bool hasParent) => ReadsLittleAsync(Map, "mapped evicted", hasParent);

    [Fact]
    [Trait("Category", "Long")]
    public Task The_same_holds_in_a_group() => ReadsLittleAsync("", "pwrite append", hasParent: true);

    /// <summary>A recorded write comes before and after each of these, so that the times of the file hide it.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [Needs("root")]
    [InlineData("", "pwrite", "stdio inline hole truncate copy moment child threads processes outside")]
    [InlineData(Map, "mapped", "pwrite inline truncate copy moment child again stdio outside")]
    public async Task A_write_that_no_hook_sees_is_saved_too(string more, string recorded, string ways)
    {
        foreach (string way in ways.Split(' '))
        {
            await using Scripted script = new(); // a process that has bypassed the log is not believed again
            await script.StartAsync(Setup + more);
            await TrackedFile.WarmUpAsync(script, recorded);
            await script.AskAsync(way == "outside" ? $"{recorded}()" : $"{recorded}(), {way}(), {recorded}()");
            if (way == "outside")
            {
                using (FileStream file = new(script.PathOf("data/file"), FileMode.Open, FileAccess.Write))
                {
                    RandomAccess.Write(file.SafeFileHandle, RandomNumberGenerator.GetBytes(99), 11 << 20);
                }

                await script.AskAsync($"{recorded}()");
            }

            await script.Program.TakeAsync();
            await AssertRestoredAsync(script, way);
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_logged_write_beyond_the_size_limit_sends_its_signal()
    {
        await using Scripted script = new();
        await script.StartAsync(Setup + """

            got = []
            for number in signal.SIGCHLD, signal.SIGXFSZ: signal.signal(number, lambda n, _: got.append(n))
            def beyond_limit():
                resource.setrlimit(resource.RLIMIT_FSIZE, (17 * MIB, -1))
                return libc.pwrite(fd, new(), 1, ctypes.c_long(17 * MIB))
            """);
        await TrackedFile.WarmUpAsync(script, "pwrite");

        Assert.Equal("-1", await script.AskAsync("beyond_limit()"));
        Assert.Equal("[25]", await script.AskAsync("got"));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Checkpoints_are_taken_while_threads_write(bool hasParent)
    {
        await using Scripted script = new();
        await script.StartAsync(Setup + """

            done = threading.Event()
            def busy():
                while not done.wait(0.001): os.pwrite(fd, new(), int.from_bytes(os.urandom(3), "big") // 2)
            every = [threading.Thread(target=busy) for _ in range(3)]
            [one.start() for one in every]
            """, hasParent);
        for (int round = 0; round < 60; round++)
        {
            await script.Program.TakeAsync();
        }

        await script.AskAsync("done.set(), [one.join() for one in every]");
        await script.Program.TakeAsync();
        await AssertRestoredAsync(script, "busy");
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("data", 0)]
    [InlineData(null, 1)]
    public async Task A_closed_file_is_not_copied_each_time_it_is_opened(string? files, int copies)
    {
        await using Scripted script = new() { Files = files };
        await script.StartAsync(Setup + "\nos.close(fd); os.close(log); time.sleep(0.05)");
        HashSet<FileId> kept = [];
        for (int round = 0; round < 3; round++)
        {
            await script.Program.TakeAsync();
            await script.AskAsync("open('data/file', 'r+b').close()");
            kept.UnionWith(script.Program.Folder.UndoLog.Since(0).Where(one => one.Kind == UndoKind.Content)
                .Select(one => FileState.Under(one.Kept)).OfType<FileState>().Select(one => one.Id));
        }

        Assert.Equal(copies, kept.Count);
        await script.Program.TakeAsync();
        await AssertRestoredAsync(script, "closed", "os.pwrite(os.open('data/file', os.O_RDWR), new(), 0)");
    }

    /// <summary>tmpfs gives a file no new time for a write through a page that was read first.</summary>
    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_file_on_tmpfs_is_saved_although_it_was_mapped_only_for_a_moment()
    {
        using Work memory = new(inMemory: true);
        memory.Write("counter", "1");
        string path = Path.Combine(memory.Folder, "counter");
        await using Scripted script = new() { Files = memory.Folder };
        await script.StartAsync($"""
            def count():
                with open("{path}", "r+b") as file, mmap.mmap(file.fileno(), 1) as page: page[0] += 1
            time.sleep(0.1)
            """);
        await script.AskAsync("count()");

        await script.Program.TakeAsync();
        await script.Program.KillAsync();
        await script.Program.RestartAsync();

        Assert.Equal("2", await File.ReadAllTextAsync(path));
    }

    private static async Task ReadsLittleAsync(string more, string ways, bool hasParent)
    {
        await using Scripted script = new();
        await script.StartAsync(Setup + more, hasParent);
        await TrackedFile.WarmUpAsync(script, ways.Split(' ')[0]);
        await script.AskAsync("drop()");
        foreach (string way in ways.Split(' '))
        {
            await script.AskAsync($"{way}()");
            await script.Program.TakeAsync();
        }

        Assert.Equal("False", await script.AskAsync("was_read()"));
        await AssertRestoredAsync(script, ways);
    }

    private static async Task AssertRestoredAsync(Scripted script, string what, string later = "pwrite()")
    {
        byte[] saved = await File.ReadAllBytesAsync(script.PathOf("data/file"));
        await script.AskAsync(later);
        await script.Program.KillAsync();
        await script.Program.RestartAsync();

        byte[] restored = await File.ReadAllBytesAsync(script.PathOf("data/file"));
        Assert.True(saved.AsSpan().SequenceEqual(restored), $"{what}: {saved.AsSpan().CommonPrefixLength(restored)}");
    }
}
