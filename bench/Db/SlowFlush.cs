using System.IO.MemoryMappedFiles;
using Ccr.Bench.Log;

namespace Ccr.Bench.Db;

/// <summary>
/// Whatever is started while it stands takes longer for each flush: a disk without a protected cache. Its flushes are
/// counted too.
/// </summary>
internal sealed class SlowFlush : IDisposable
{
    private const string Preload = "LD_PRELOAD";
    private const string Setting = "CCR_SLOW_FLUSH";
    private const int DelayAt = 0, CountAt = 8, Size = 16; // struct shared of c/slow_flush.c

    private readonly MemoryMappedFile _file;
    private readonly MemoryMappedViewAccessor _shared;

    internal SlowFlush(string folder, int microseconds)
    {
        string library = CProgram.CompileLibrary("slow_flush", folder), path = Path.Combine(folder, "flushes");
        _file = MemoryMappedFile.CreateFromFile(path, FileMode.Create, mapName: null, Size);
        _shared = _file.CreateViewAccessor();
        Delay(microseconds);
        new TestCommand("chmod", "a+rw", path).Run(); // database servers run as another user
        Environment.SetEnvironmentVariable(Preload, library);
        Environment.SetEnvironmentVariable(Setting, path);
    }

    /// <summary>The flushes of all those processes so far.</summary>
    internal long Count => _shared.ReadInt64(CountAt);

    /// <summary>Changes the added time, also in the processes that run already.</summary>
    internal void Delay(int microseconds) => _shared.Write(DelayAt, (long)microseconds);

    public void Dispose()
    {
        Environment.SetEnvironmentVariable(Preload, null);
        Environment.SetEnvironmentVariable(Setting, null);
        _shared.Dispose();
        _file.Dispose();
    }
}
