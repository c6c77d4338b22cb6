using System.Diagnostics;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>A checkpoint has a write that no hook sees, even if the file's times do not show it (ADR 40).</summary>
[Trait("Category", "Long")]
public sealed class HiddenWriteTests
{
    /// <summary><c>during</c> makes a write while a hooked one of 8 MiB waits for the disk.</summary>
    private static readonly string Setup = TrackedFile.Functions + $$"""
        import threading
        from ctypes import c_int, c_long, c_void_p
        MIB = 1 << 20; AT = 12 * MIB; libc = ctypes.CDLL(None)
        libc.fdopen.restype = libc.syscall.restype = libc.mmap.restype = c_void_p
        with open("file", "ab") as file: file.write(os.urandom(16 * MIB - file.tell())); os.fsync(file.fileno())
        with open("source", "wb") as file: file.write(os.urandom(MIB))
        fd = os.open("file", os.O_RDWR); slow = os.open("file", os.O_RDWR | os.O_DSYNC)
        source = os.open("source", os.O_RDONLY); stream = c_void_p(libc.fdopen(os.dup(fd), b"r+"))
        def new(): return os.urandom(100)
        def logged(): os.pwrite(fd, new(), 0)
        def mapped(): memory[:100] = new()
        def await_write(before):
            while os.pread(fd, 16, 8 * MIB - 16) == before: pass
        def during(way):
            before = os.pread(fd, 16, 8 * MIB - 16)
            thread = threading.Thread(target=os.pwrite, args=(slow, os.urandom(8 * MIB), 0)); thread.start()
            await_write(before); way(); thread.join()
        def stdio(): libc.fseek(stream, AT, 0); libc.fwrite(new(), 1, 100, stream); libc.fflush(stream)
        def dprintf(): os.lseek(fd, AT, 0); libc.dprintf(fd, new().hex().encode())
        def sendfile(): os.lseek(fd, AT, 0); os.sendfile(fd, source, new()[0], 100)
        def splice():
            out, into = os.pipe(); os.write(into, new()); os.splice(out, fd, 100, offset_dst=AT)
        def copy(): os.copy_file_range(source, fd, 100, new()[0], AT)
        def fallocate(): libc.fallocate(fd, 3, c_long(AT), c_long(8192))
        def truncate(): os.ftruncate(fd, 16 * MIB - 8192); os.ftruncate(fd, 16 * MIB)
        def aio():
            data = ctypes.create_string_buffer(new()); block = (c_long * 21)(fd, 0, ctypes.addressof(data), 100)
            block[5] = 1 << 32; block[16] = AT; libc.aio_write(block)  # SIGEV_NONE, and the offset
            while libc.aio_error(block): pass
        def kernel_aio():
            data = ctypes.create_string_buffer(new()); context = c_long()
            block = (c_long * 8)(0, 0, fd << 32 | 1, ctypes.addressof(data), 100, AT)  # IOCB_CMD_PWRITE
            libc.syscall(206, 1, ctypes.byref(context))  # io_setup, io_submit and io_destroy
            libc.syscall(209, context, c_long(1), ctypes.byref(ctypes.pointer(block))); libc.syscall(207, context)
        def numbered(): libc.syscall(18, fd, new(), 100, c_long(AT))
        def inline():
            code = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, 7); code.write(bytes.fromhex("4989cab8120000000f05c3"))
            start = ctypes.addressof(ctypes.c_char.from_buffer(code))
            ctypes.CFUNCTYPE(c_long, c_int, c_void_p, c_long, c_long)(start)(fd, new(), 100, AT)
        def through(address): ctypes.memmove(address + AT, new(), 100); libc.munmap(c_void_p(address), 16 * MIB)
        def mapping(): through(libc.mmap(None, 16 * MIB, 3, 1, fd, c_long(0)))
        def numbered_mapping(): through(libc.syscall(*map(c_long, (9, 0, 16 * MIB, 3, 1, fd, 0))))
        def load():
            global library
            library = ctypes.CDLL("{{AppContext.BaseDirectory}}programs/inline_mapping.so")
            library.map_inline.restype = c_void_p
        def inline_mapping(): through(library.map_inline(fd, 16 * MIB))
        def unprotected():
            libc.mprotect(c_void_p(view), 16 * MIB, 3); ctypes.memmove(view + AT, new(), 100)
            libc.mprotect(c_void_p(view), 16 * MIB, 1)
        def in_processes():
            before = os.pread(fd, 16, 8 * MIB - 16); logged()
            if not os.fork(): os.pwrite(slow, os.urandom(8 * MIB), 0); os._exit(0)
            await_write(before); stdio(); os.wait()
        def beside_sole_writer(way):
            before = os.pread(fd, 16, 8 * MIB - 16)
            if not os.fork(): await_write(before); way(); os._exit(0)
            os.pwrite(slow, os.urandom(8 * MIB), 0); os.wait()
        def outside():
            with open("signal", "r+b", 0) as signal:
                signal.write(b"1")
                while os.pread(signal.fileno(), 1, 0) == b"1": pass
        """;

    private const string Map = "\nmemory = mmap.mmap(fd, 8 * MIB); memory.madvise(mmap.MADV_RANDOM)";
    private const string View = "\nview = libc.mmap(None, 16 * MIB, 1, 1, fd, c_long(0))";

    /// <summary>It writes through its mapping whenever the program asks for that.</summary>
    private const string Outsider = """
        import mmap, os, time
        with open("file", "ab") as file: file.write(bytes((16 << 20) - file.tell()))
        with open("file", "r+b") as file: memory = mmap.mmap(file.fileno(), 0)
        signal = os.open("signal", os.O_RDWR | os.O_CREAT); print(flush=True)
        while True:
            while os.pread(signal, 1, 0) != b"1": time.sleep(0.0002)
            memory[12 << 20:(12 << 20) + 100] = os.urandom(100); os.pwrite(signal, b"0", 0)
        """;

    [Theory]
    [InlineData("", "during(stdio)")]
    [InlineData("", "during(dprintf)")]
    [InlineData("", "during(sendfile)")]
    [InlineData("", "during(splice)")]
    [InlineData("", "during(copy)")]
    [InlineData("", "during(fallocate)")]
    [InlineData("", "during(truncate)")]
    [InlineData("", "during(aio)")]
    [InlineData("", "during(numbered)")]
    [InlineData("", "during(inline)")]
    [InlineData("", "during(mapping)")]
    [InlineData("", "during(numbered_mapping)")]
    [InlineData("", "load(), during(inline_mapping)")]
    [InlineData(View, "during(unprotected)")]
    [InlineData("", "beside_sole_writer(stdio)")]
    [InlineData("", "beside_sole_writer(splice)")]
    [InlineData("", "beside_sole_writer(mapping)")]
    [InlineData("", "beside_sole_writer(numbered_mapping)")]
    [InlineData("", "in_processes()")]
    [InlineData("", "logged(), during(stdio)")]
    public async Task A_write_during_a_hooked_write_is_saved(string more, string writes)
    {
        await using Scripted script = new();
        await script.StartAsync(Setup + more);
        await TrackedFile.WarmUpAsync(script, "logged");

        await AssertSavedAsync(script, writes);
    }

    [Theory]
    [Needs("root")]
    [InlineData("numbered_mapping()")]
    [InlineData("load(), inline_mapping()")]
    public async Task A_write_through_a_mapping_beside_a_watched_one_is_saved(string way)
    {
        await using Scripted script = new();
        await script.StartAsync(Setup + Map);
        await TrackedFile.WarmUpAsync(script, "mapped");

        await AssertSavedAsync(script, $"mapped(), {way}");
    }

    [Theory]
    [Needs("root")]
    [InlineData(true, "", "logged", "beside_sole_writer(outside)")]
    [InlineData(false, "", "logged", "beside_sole_writer(outside)")]
    [InlineData(true, Map, "mapped", "mapped(), outside()")]
    [InlineData(false, Map, "mapped", "mapped(), outside()")]
    public async Task A_write_through_the_mapping_of_an_outside_process_is_saved(
        bool isFirst, string more, string usual, string writes)
    {
        await using Scripted script = new();
        using Process outsider = new();
        outsider.StartInfo = new ProcessStartInfo("python3", ["-c", Outsider])
        {
            WorkingDirectory = script.PathOf(""),
            RedirectStandardOutput = true,
        };
        if (!isFirst)
        {
            await script.StartAsync(Setup + more);
            await TrackedFile.WarmUpAsync(script, usual);
        }

        outsider.Start();
        try
        {
            Assert.Equal("", await outsider.StandardOutput.ReadLineAsync());
            await (isFirst ? script.StartAsync(Setup + more) : Task.CompletedTask);
            await RepeatAsync(script, usual);

            await AssertSavedAsync(script, writes);
        }
        finally
        {
            outsider.Kill();
        }
    }

    /// <summary>Kernel AIO causes no fanotify event.</summary>
    [Fact]
    public async Task A_write_through_kernel_AIO_is_saved()
    {
        await using Scripted script = new() { Wrapper = ["env", "CCR_ARTEMIS_ALLOW=async-io"] };
        await script.StartAsync(Setup + Map);
        await RepeatAsync(script, "mapped");

        await AssertSavedAsync(script, "mapped(), kernel_aio()");
    }

    /// <summary>Takes so many checkpoints that the server would begin to believe the log.</summary>
    private static async Task RepeatAsync(Scripted script, string write)
    {
        for (int round = 0; round < 10; round++)
        {
            await script.AskAsync($"{write}()");
            await script.Program.TakeAsync();
        }
    }

    private static async Task AssertSavedAsync(Scripted script, string writes)
    {
        byte[] before = await File.ReadAllBytesAsync(script.PathOf("file"));
        await script.AskAsync(writes);
        await script.Program.TakeAsync();
        byte[] saved = await File.ReadAllBytesAsync(script.PathOf("file"));
        Assert.False(before.AsSpan(12 << 20).SequenceEqual(saved.AsSpan(12 << 20)), "Nothing was written.");

        await script.AskAsync("logged()");
        await script.Program.KillAsync();
        await script.Program.RestartAsync();

        byte[] restored = await File.ReadAllBytesAsync(script.PathOf("file"));
        Assert.Equal(saved.Length, saved.AsSpan().CommonPrefixLength(restored));
    }
}
