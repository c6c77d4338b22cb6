using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>A restart keeps what the kernel reports of a mapping, also if no hook has seen it set.</summary>
public sealed class MappingAttributeTests
{
    private static readonly string Library = $"{AppContext.BaseDirectory}programs/inline_memory.so";

    private static readonly string Setup = $$"""
        inline = ctypes.CDLL("{{Library}}").call_inline
        inline.restype = ctypes.c_long; MMAP, MADVISE, MLOCK2, MSEAL = 9, 28, 325, 462
        def call(*words):
            result = inline(*map(ctypes.c_long, (*words, 0, 0)[:5])); assert result >= 0, (words, result)
            return result
        def page(flags=mmap.MAP_PRIVATE):
            at = call(MMAP, 0, 4096, 3, flags | mmap.MAP_ANONYMOUS); ctypes.memset(at, 7, 1); return at
        def changed(number, argument): at = page(); call(number, at, 4096, argument); return at
        def flags(at):
            with open("/proc/self/smaps") as file:
                for first, *rest in map(str.split, file):
                    if "-" in first: start, end = (int(one, 16) for one in first.split("-"))
                    elif first == "VmFlags:" and start <= at < end: return rest
        def lost(): return [flag for flag, at in pages.items() if flag not in flags(at)]
        def contents(): return {ctypes.string_at(at, 1)[0] for at in pages.values()}

        """;

    /// <summary>mark() gives the bytes that the process has read since the last call, the jacket's included.</summary>
    private const string Large = """
        blocks = [b"x" * (48 << 20)]; read = [0]
        def mark():
            with open("/proc/self/io") as file: read.append(int(file.readline().split()[1]))
            return read[-1] - read[-2]

        """;

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Attributes_from_inline_system_calls_survive_two_restarts()
    {
        await using Scripted script = new() { Ignored = Library };
        await script.StartAsync(Setup + """
            advice = dict(rr=1, sr=2, dc=10, hg=14, nh=15, dd=16)
            pages = {flag: changed(MADVISE, number) for flag, number in advice.items()}
            pages.update(lo=changed(MLOCK2, 0), lf=changed(MLOCK2, 1), gd=page(mmap.MAP_PRIVATE | 0x100))
            pages["wf"] = pages["rr"]
            """);
        await script.AskAsync("call(MADVISE, pages['wf'], 4096, 18)"); // the memory map stays the same

        for (int life = 0; life < 2; life++)
        {
            await script.RestartFromNowAsync();
            Assert.Equal("([], {7})", await script.AskAsync("lost(), contents()"));
        }
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_large_process_does_not_read_smaps_in_the_pause_and_keeps_its_attributes(bool hasParent)
    {
        Kernel.Require(6, 7);
        await using Scripted script = new() { Ignored = Library };
        await script.StartAsync(Setup + Large + "pages = dict(dd=changed(MADVISE, 16))", hasParent);
        int smapsBytes = int.Parse(await script.AskAsync("len(open('/proc/self/smaps').read())"), null);
        await script.Program.TakeAsync();

        await script.AskAsync("blocks.append(b'x' * (1 << 20)), mark()");
        await script.Program.TakeAsync();
        Assert.InRange(int.Parse(await script.AskAsync("mark()"), null), 1, smapsBytes / 2);
        await script.Program.KillAsync();
        await script.Program.RestartAsync();
        Assert.Equal("([], {7})", await script.AskAsync("lost(), contents()"));

        await script.Program.TakeAsync();
        await script.AskAsync("call(MADVISE, pages['dd'], 4096, 18), pages.update(wf=pages['dd'])");
        await script.RestartFromNowAsync();
        Assert.Equal("([], {7})", await script.AskAsync("lost(), contents()"));
    }

    /// <summary>The program changes the mapping after the server has read smaps, and before it pauses.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(0, "libc.madvise(ctypes.c_long(at), 4096, 18)", "wf", 7)]
    [InlineData(0, "libc.mlock(ctypes.c_long(at), 4096)", "lo", 7)]
    [InlineData(0, "call(MADVISE, call(MMAP, at, 4096, 3, 0x32), 4096, 18)", "wf", 7)]
    [InlineData(0, "call(MMAP, at, 4096, 3, 0x38)", "dp", 0)]
    [InlineData(8, "call(MMAP, at, 4096, 3, 0x32)", "wr", 7)]
    public async Task A_change_just_before_the_pause_is_in_the_checkpoint(int type, string change, string flag, int end)
    {
        Kernel.Require(6, 11);
        await using Scripted script = new() { Ignored = Library };
        await script.StartAsync(Setup + Large + $$"""
            import signal
            libc = ctypes.CDLL(None); SIGACTION, PAUSE, JACKETS = 13, 34, 60
            at = call(MMAP, 0, 3 * 4096, 0, 0x22) + 4096; call(MMAP, at, 4096, 3, 0x30 | ({{type}} or 2))
            pages = dict({{flag}}=at); action = (ctypes.c_long * 4)()
            def change_before_pause(*_): # it swallows the server's first signal
                call(SIGACTION, JACKETS, 0, ctypes.addressof(action), 8)
                handler, action[0] = action[0], ctypes.cast(libc.getppid, ctypes.c_void_p).value
                call(SIGACTION, JACKETS, ctypes.addressof(action), 0, 8); os.mkdir("waits"); inline(PAUSE)
                {{change}}; ctypes.memset(at, 7, 1)
                action[0] = handler; call(SIGACTION, JACKETS, ctypes.addressof(action), 0, 8)
            signal.signal(signal.SIGUSR1, change_before_pause)
            """, python: $"env LD_PRELOAD={Library} python3"); // a plugin's calls would be trapped
        await script.Program.TakeAsync();
        _ = Signals.Send(script.Program.Pid, 10);
        await Until.TrueAsync(() => Directory.Exists(script.PathOf("waits")), "it waits for the signal");

        await script.RestartFromNowAsync();

        Assert.Equal($"([], {end})", await script.AskAsync("(lost(), *contents())"));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_parts_of_a_file_mapping_merge_again_after_a_restart()
    {
        await using Scripted script = new() { Ignored = Library };
        await script.StartAsync(Setup + """
            MPROTECT = 10
            with open("mapped", "w+b") as file:
                file.truncate(3 * 4096); view = mmap.mmap(file.fileno(), 0, mmap.MAP_PRIVATE)
            view[:] = b"x" * len(view); middle = ctypes.addressof(ctypes.c_char.from_buffer(view)) + 4096
            call(MPROTECT, middle, 4096, 0)
            def parts():
                call(MPROTECT, middle, 4096, 3)
                with open("/proc/self/maps") as file: return file.read().count("/mapped")
            """);

        await script.RestartFromNowAsync();

        Assert.Equal("1", await script.AskAsync("parts()"));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("dp=page(8)", 0, false)]
    [InlineData("dp=page(8)", 0, true)]
    [InlineData("sl=changed(MSEAL, 0)", 7, false)]
    public async Task Droppable_memory_returns_empty_and_sealed_memory_whole(string pages, int content, bool hasParent)
    {
        Kernel.Require(6, 11);
        await using Scripted script = new() { Ignored = Library };
        await script.StartAsync(Setup + $"pages = dict({pages})", hasParent);
        for (int life = 0; life < 2; life++)
        {
            await script.AskAsync("[ctypes.memset(at, 7, 1) for at in pages.values()]");
            await script.RestartFromNowAsync();
            Assert.Equal($"([], {content})", await script.AskAsync("(lost(), *contents())"));
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_guard_page_from_an_inline_system_call_survives()
    {
        Kernel.Require(6, 19);
        await using Scripted script = new() { Ignored = Library };
        await script.StartAsync(Setup + "guard = ctypes.c_long(changed(MADVISE, 102))");

        await script.RestartFromNowAsync();

        Assert.Equal("-1", await script.AskAsync("ctypes.CDLL(None).write(os.pipe()[1], guard, 1)"));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("libc.process_madvise(pidfd, (ctypes.c_long * 2)(at, 4096), 1, mmap.MADV_REMOVE, 0)")]
    [InlineData("libc.syscall(MADVISE, ctypes.c_long(at), 4096, mmap.MADV_REMOVE)")]
    public async Task Shared_memory_that_was_freed_without_madvise_returns_empty(string free)
    {
        Kernel.Require(6, 13);
        await using Scripted script = new() { Ignored = Library };
        await script.StartAsync(Setup + """
            libc = ctypes.CDLL(None); pidfd = os.pidfd_open(os.getpid())
            at = call(MMAP, 0, 8 << 20, 3, mmap.MAP_SHARED | mmap.MAP_ANONYMOUS); ctypes.memset(at, 7, 8 << 20)
            """, hasParent: true);
        await script.Program.TakeAsync();
        await script.Program.TakeAsync();
        Assert.Equal("0", await script.AskAsync($"({free}, ctypes.string_at(at, 1)[0])[1]"));

        await script.RestartFromNowAsync();

        Assert.Equal("0", await script.AskAsync("ctypes.string_at(at, 1)[0]"));
    }
}
