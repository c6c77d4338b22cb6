using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>pthread_cancel works inside a hooked function as it does without the jacket.</summary>
public sealed class CancellationTests
{
    private static readonly string Setup = TrackedFile.Functions + $$"""
        MIB = 1 << 20; libc = ctypes.CDLL(None); libc.fopen.restype = ctypes.c_void_p
        library = ctypes.CDLL("{{AppContext.BaseDirectory}}programs/cancellation.so")
        fd = os.open("file", os.O_RDWR | os.O_CREAT); os.write(fd, b"x" * 16 * MIB)
        def logged(): os.pwrite(fd, os.urandom(9), 0)
        data = ctypes.create_string_buffer(128); part = (ctypes.c_long * 2)(ctypes.addressof(data), 1)
        CREATE = os.O_WRONLY | os.O_CREAT; stream = libc.fopen(b"/dev/null", b"r")
        points = dict(
            write=(fd, data, 1), writev=(fd, part, 1), pwrite=(fd, data, 1), pwritev=(fd, part, 1),
            pwritev2=(fd, part, 1), open=(b"new", CREATE), openat=(-100, b"new", CREATE), creat=(b"new",),
            __open=(b"new", CREATE), __open64=(b"new", CREATE), __open_2=(b"file", 1), __openat_2=(-100, b"file", 1),
            fopen=(b"new", b"w"), freopen=(b"new", b"w", stream), mkstemp=(ctypes.create_string_buffer(b"XXXXXX"),),
            close=(1020,), poll=(), select=(), pselect=(), ppoll=(), pause=(), sleep=(1,), usleep=(1,),
            nanosleep=(data,), sigsuspend=(data,), sigwait=(data, data), sigwaitinfo=(data,), sigtimedwait=(data,),
            fcntl=(-1, fcntl.F_SETLKW, data), sem_timedwait=(data, data))
        for name in ("read readv recv recvfrom recvmsg recvmmsg send sendto sendmsg sendmmsg accept accept4 connect "
                     "__connect epoll_wait epoll_pwait epoll_pwait2 msgrcv msgsnd").split(): points[name] = (-1,)
        others = dict(
            fopen=(b"other", b"wc"), setmntent=(b"other", b"w"), truncate=(b"other",), unlink=(b"other",), dup=(fd,))
        def outcome(name, arguments):
            words = [ctypes.c_long(one) if isinstance(one, int) else one for one in (*arguments, 0, 0, 0, 0, 0)[:5]]
            code = library.call_cancelled(libc[name], *words)
            return ["cleanup skipped", "cancelled", "returned", "signals blocked", "crashed"][code]
        def unlike(expected, calls):
            return ", ".join(f"{name}: {got}" for name in calls if (got := outcome(name, calls[name])) != expected)
        """;

    [Fact]
    [Trait("Category", "Integration")]
    public Task Hooks_keep_the_cancellation_points() => CheckPointsAsync(hasNewGlibc: false);

    /// <summary>That version has a new implementation of cancellation.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public Task Hooks_keep_the_cancellation_points_of_glibc_2_41() => CheckPointsAsync(hasNewGlibc: true);

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_thread_that_is_cancelled_while_it_opens_a_file_ends()
    {
        await using Scripted script = new();
        await script.StartAsync(Setup);

        Assert.Equal("500", await script.AskAsync("library.cancel_openers(500)"));
    }

    private static async Task CheckPointsAsync(bool hasNewGlibc)
    {
        await using Scripted script = new() { HasNewGlibc = hasNewGlibc };
        await script.StartAsync(Setup);
        await TrackedFile.WarmUpAsync(script, "logged");

        string wrong = await script.AskAsync("unlike('cancelled', points) + unlike('returned', others)");

        Assert.True(wrong.Length == 0, wrong);
        Assert.False(File.Exists(script.PathOf("new")));
    }
}
