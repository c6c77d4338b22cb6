using System.Globalization;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis.Checkpoints.Processes;

/// <summary>A process of a checkpoint. Finds out how it has ended, although it is no child of this one.</summary>
internal sealed class WatchedProcess(int pid, int innerPid, string name, SafeFileHandle handle) : IDisposable
{
    private const nuint GetInfo = 0xC040FF0B; // PIDFD_GET_INFO
    private const int InfoWords = 16, InfoOfExit = 8, ExitCodeField = 52;

    internal int Pid => pid;

    internal int InnerPid => innerPid;

    internal string Name => name;

    /// <summary>What its jacket has noted, as last read. Null with a jacket that notes nothing.</summary>
    internal ProcessTable.Entry? Entry { get; set; }

    /// <summary>When it was first found ended with an unknown status.</summary>
    internal long? EndSeenAt { get; set; }

    /// <summary>Known only if it was asked while the process lived.</summary>
    internal bool IsJava => field = field
        || ProcFiles.Text($"/proc/{pid}/maps")?.Contains("/libjvm.so", StringComparison.Ordinal) == true;

    private int Descriptor => (int)handle.DangerousGetHandle();

    /// <summary>Null if it is gone.</summary>
    /// <exception cref="IOException">This process has no descriptor left.</exception>
    internal static WatchedProcess? Open(int pid)
    {
        const int NoSuchProcess = 3;
        int descriptor = Libc.pidfd_open(pid);
        if (descriptor < 0)
        {
            return Libc.LastError == NoSuchProcess
                ? null
                : throw new IOException($"Process {pid} cannot be watched (error {Libc.LastError}).");
        }

        SafeFileHandle handle = new(descriptor, ownsHandle: true);
        if (ProcessStatus.Read($"/proc/{pid}") is { } status
            && int.TryParse(status["NSpid"].Split('\t')[^1], CultureInfo.InvariantCulture, out int inner))
        {
            return new WatchedProcess(pid, inner, status["Name"], handle);
        }

        handle.Dispose();
        return null;
    }

    /// <summary>Which of them have ended. They are examined in their order.</summary>
    internal static bool[] HaveEnded(IReadOnlyList<WatchedProcess> all)
    {
        const int Interrupted = 4;
        Libc.PollDescriptor[] waits = [.. all.Select(one => new Libc.PollDescriptor(one.Descriptor, Libc.PollIn))];
        while (Libc.poll(waits, (nuint)waits.Length, 0) < 0)
        {
            if (Libc.LastError != Interrupted)
            {
                throw new IOException($"The group's processes cannot be watched (error {Libc.LastError}).");
            }
        }

        return [.. waits.Select(one => one.Happened != 0)];
    }

    /// <summary>Its status, as wait gives it. Null if neither the kernel nor its parent tells.</summary>
    internal int? ReadStatus()
    {
        if (ProcFiles.Text($"/proc/{pid}/stat") is { Length: > 0 } stat
            && stat[(stat.LastIndexOf(')') + 2)..].Split(' ') is ["Z", ..] zombie)
        {
            return int.Parse(zombie[ExitCodeField - 3], CultureInfo.InvariantCulture);
        }

        Span<int> info = stackalloc int[InfoWords];
        info[0] = InfoOfExit;
        return Libc.ioctl(handle, GetInfo, info) == 0 && (info[0] & InfoOfExit) != 0 ? info[^1] // Linux 6.15
            : Entry is { Status: >= 0 and var told } ? told
            : null;
    }

    public void Dispose() => handle.Dispose();
}
