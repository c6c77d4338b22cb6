using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Counts the processes that use one file, with fanotify. An ordinary user does not learn which they are. But the
/// kernel merges only events of the same process, so the count is never too low.
/// </summary>
internal sealed class FileEvents(SafeFileHandle group) : IDisposable
{
    private const uint CloseOnExec = 1, NonBlocking = 2, ReportHandles = 0x200, AddMark = 1;
    private const ulong Modified = 2, Opened = 0x20, Overflow = 0x4000;
    private const int MaskAt = 8, PidAt = 20, TryAgain = 11;

    /// <summary>Whether every system call that writes causes an event. Older kernels leave out splice.</summary>
    internal static bool SeesEveryCall { get; } = Environment.OSVersion.Version >= new Version(6, 4);

    /// <summary>Null before Linux 5.13, in most containers, and on some file systems.</summary>
    internal static FileEvents? Watch(SafeFileHandle file)
    {
        int descriptor = Libc.fanotify_init(CloseOnExec | NonBlocking | ReportHandles, 0);
        FileEvents? events = descriptor < 0 ? null : new(new SafeFileHandle(descriptor, ownsHandle: true));
        if (events?.Mark(file) == false)
        {
            events.Dispose();
            return null;
        }

        return events;
    }

    /// <summary>Since the last call: how many other processes have opened it, and how many have written.</summary>
    internal (int Openers, int Writers) Take()
    {
        Span<byte> bytes = stackalloc byte[4096];
        (int openers, int writers) = (0, 0);
        for (int got; (got = (int)Libc.ReadEvents(group, ref bytes[0], bytes.Length)) > 0;)
        {
            for (Span<byte> rest = bytes[..got]; !rest.IsEmpty;
                rest = rest[BinaryPrimitives.ReadInt32LittleEndian(rest)..])
            {
                ulong mask = BinaryPrimitives.ReadUInt64LittleEndian(rest[MaskAt..]);
                bool isOwn = BinaryPrimitives.ReadInt32LittleEndian(rest[PidAt..]) == Environment.ProcessId;
                openers += (mask & Overflow) != 0 ? short.MaxValue : (mask & Opened) != 0 && !isOwn ? 1 : 0;
                writers += (mask & Overflow) != 0 ? short.MaxValue : (mask & Modified) != 0 ? 1 : 0;
            }
        }

        return Libc.LastError == TryAgain ? (openers, writers) : (int.MaxValue, int.MaxValue);
    }

    /// <summary>The kernel takes milliseconds to close a group, and the program may be paused.</summary>
    public void Dispose() => _ = Task.Run(group.Dispose);

    private bool Mark(SafeFileHandle file) =>
        Libc.fanotify_mark(group, AddMark, Modified | Opened, file, 0) == 0;
}
