using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// The server's view of jacket/base/write_log.h, in the memory that the group's jackets share. It may be used only
/// while the program is paused.
/// </summary>
internal sealed class WriteLog(SafeFileHandle state) : IDisposable
{
    internal const int FilesMax = 32, HeldMax = 256;

    /// <summary>
    /// The log of release 0.4.0 has the same layout. Its jacket writes to tracked files from helper processes, which
    /// can outlive the program. So it gets no file to track, and its entries are never read.
    /// </summary>
    private const int VersionWithHelpers = 2;

    private const int Version = 3, RangesMax = 16_384;
    private const long HeadAt = 3 << 20;
    private static readonly long FilesAt = HeadAt + Unsafe.SizeOf<Head>();
    private static readonly long HeldAt = FilesAt + (FilesMax * Unsafe.SizeOf<Entry>());
    private static readonly long RangesAt = HeldAt + (HeldMax * Unsafe.SizeOf<FileKey>());

    private uint _version;

    internal bool TracksFiles => _version == Version;

    internal Entry[] Files { get; private set; } = [];

    internal WrittenRange[] Ranges { get; private set; } = [];

    /// <summary>Null if the program has the jacket of release 0.3.0 or earlier.</summary>
    internal static WriteLog? Read(int pid, GroupFolder folder)
    {
        WriteLog? log = Open(pid, folder);
        if (log?.Read<Head>(HeadAt, 1)[0] is not
            { Version: Version or VersionWithHelpers, Files: <= FilesMax, Ranges: <= RangesMax } head)
        {
            log?.Dispose();
            return null;
        }

        log._version = head.Version;
        if (log.TracksFiles)
        {
            log.Files = log.Read<Entry>(FilesAt, head.Files);
            log.Ranges = log.Read<WrittenRange>(RangesAt, head.Ranges);
        }

        return log;
    }

    /// <summary>Whether the jacket is of release 0.4.0 or earlier. The program need not be paused for this.</summary>
    internal static bool IsOfOldJacket(int pid, GroupFolder folder)
    {
        using WriteLog? log = Open(pid, folder);
        return log?.Read<Head>(HeadAt, 1)[0].Version <= VersionWithHelpers;
    }

    /// <summary>Begins the log of the next checkpoint.</summary>
    internal void Reset(ReadOnlySpan<Entry> files, ReadOnlySpan<FileKey> held)
    {
        RandomAccess.Write(state, MemoryMarshal.AsBytes(files), FilesAt);
        RandomAccess.Write(state, MemoryMarshal.AsBytes(held), HeldAt);
        Head head = new(_version, (uint)files.Length, (uint)held.Length, 0, 0);
        RandomAccess.Write(state, MemoryMarshal.AsBytes(new ReadOnlySpan<Head>(in head)), HeadAt);
    }

    public void Dispose() => state.Dispose();

    private static WriteLog? Open(int pid, GroupFolder folder)
    {
        int descriptor = Libc.openat(
            Libc.AtFdCwd, $"/proc/{pid}/root{folder.Root}/common/state", Libc.OpenReadWrite | Libc.OpenCloseOnExec, 0);
        return descriptor < 0 ? null : new(new SafeFileHandle(descriptor, ownsHandle: true));
    }

    private T[] Read<T>(long at, uint count)
        where T : struct
    {
        T[] all = new T[count];
        _ = FileRanges.Fill(state, MemoryMarshal.AsBytes(all.AsSpan()), at);
        return all;
    }

    /// <summary>struct tracked_file, without the IDs of the processes.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 288)]
    internal readonly record struct Entry(
        FileKey Key, long WrittenNs, long ChangedNs, uint WritesLeft, uint IsIncomplete, uint Writers = 0,
        uint MappingsWatched = 0, uint MappingsReported = 0, uint Unused = 0, uint WritingProcesses = 0,
        uint MayBeMapped = 0, uint Openers = 0);

    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct WrittenRange(long File, long Start, long End);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Head(uint Version, uint Files, uint Held, uint Ranges, ulong ReportedAt);
}
