using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis.Checkpoints.Processes;

/// <summary>How a process takes part in the service, as far as its jacket has seen.</summary>
internal enum ProcessRole
{
    Helper,

    /// <summary>It has accepted a TCP connection, or was given one.</summary>
    Worker,

    /// <summary>It has listened on a TCP port.</summary>
    Listener,
}

/// <summary>
/// The server's view of jacket/base/process_table.h. It stays readable after the group has ended. A jacket of release
/// 0.7.0 or earlier leaves it empty.
/// </summary>
internal sealed class ProcessTable(SafeFileHandle state) : IDisposable
{
    private const int Version = 1, EntriesMax = 4096;
    private const long HeadAt = 31 << 17;

    /// <summary>How many signals the group's programs have taken.</summary>
    internal ulong SignalsHandled => Read<Head>(HeadAt, 1)[0].SignalsHandled;

    /// <summary>Null if the group has ended.</summary>
    internal static ProcessTable? Open(GroupFolder folder)
    {
        int descriptor = folder.Init is not { } init ? -1 : Libc.openat(
            Libc.AtFdCwd, $"/proc/{init}/root{folder.Root}/common/state", Libc.OpenReadOnly | Libc.OpenCloseOnExec, 0);
        return descriptor < 0 ? null : new(new SafeFileHandle(descriptor, ownsHandle: true));
    }

    internal Entry[] ReadEntries() => Read<Head>(HeadAt, 1)[0] is { Version: Version } head
        ? Read<Entry>(HeadAt + Unsafe.SizeOf<Head>(), Math.Min(head.Count, EntriesMax))
        : [];

    public void Dispose() => state.Dispose();

    private T[] Read<T>(long at, int count)
        where T : struct
    {
        T[] all = new T[count];
        _ = FileRanges.Fill(state, MemoryMarshal.AsBytes(all.AsSpan()), at);
        return all;
    }

    /// <param name="InnerPid">The process's ID in the group.</param>
    /// <param name="Role">Its role.</param>
    /// <param name="FromGroup">The signals that the group has sent it, as bits.</param>
    /// <param name="FromOutside">The signals to end that it has handled, as bits.</param>
    /// <param name="Status">What its parent's wait has told, or -1.</param>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct Entry(
        int InnerPid, ProcessRole Role, ulong FromGroup, uint FromOutside, int Status);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Head(int Version, int Count, ulong SignalsHandled);
}
