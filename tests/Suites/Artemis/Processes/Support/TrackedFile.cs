namespace Ccr.Artemis.Processes.Support;

/// <summary>The page cache tells whether a checkpoint has read all of a script's file <c>fd</c> of 16 MiB.</summary>
internal static class TrackedFile
{
    internal const string Functions = """
        def drop(): os.fsync(fd); os.posix_fadvise(fd, 12 * MIB, 4 * MIB, os.POSIX_FADV_DONTNEED)
        def was_read():
            with mmap.mmap(fd, 4096, mmap.MAP_PRIVATE, offset=15 * MIB) as page:
                present = ctypes.c_ubyte()
                libc.mincore(ctypes.byref(ctypes.c_char.from_buffer(page)), 4096, ctypes.byref(present))
                return bool(present.value & 1)

        """;

    private const int RoundsMax = 200;

    /// <summary>Writes and takes checkpoints, until one reads only what was written.</summary>
    internal static async Task WarmUpAsync(Scripted script, string way)
    {
        for (int round = 0; round < RoundsMax; round++)
        {
            await script.AskAsync($"drop(), {way}()");
            await script.Program.TakeAsync();
            if (await script.AskAsync("was_read()") == "False")
            {
                return;
            }
        }

        Assert.Fail("Each checkpoint has read the whole file.");
    }
}
