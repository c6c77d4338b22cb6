using System.Globalization;

namespace Ccr.Artemis;

/// <summary>The parsed /proc/PID/status of a process or thread, read before it is signalled or paused.</summary>
internal sealed class ProcessStatus
{
    private readonly string _lines; // each behind a newline; the kernel masks one in a name

    private ProcessStatus(string text) => _lines = "\n" + text;

    /// <summary>The value of a line, or "".</summary>
    internal string this[string name]
    {
        get
        {
            int at = _lines.IndexOf($"\n{name}:", StringComparison.Ordinal);
            ReadOnlySpan<char> rest = at < 0 ? "" : _lines.AsSpan(at + name.Length + 2);
            return rest[..Math.Max(0, rest.IndexOf('\n'))].Trim().ToString();
        }
    }

    /// <summary>The number of seccomp filters. An older kernel reports only that there are some.</summary>
    internal int Filters => Number("Seccomp_filters", "Seccomp");

    internal int Parent => Number("PPid");

    internal int Threads => Number("Threads");

    /// <summary>True for process 1 of a group's namespace.</summary>
    internal bool IsInit => this["Name"] == "jacket-init";

    /// <summary>True when all its threads have ended, and only its status is left.</summary>
    internal bool IsZombie => this["State"] is ['Z' or 'X', ..] && Threads <= 1;

    /// <summary>By a signal, or by a debugger.</summary>
    internal bool IsStopped => this["State"] is ['T' or 't', ..];

    internal bool Blocks(int signal) => (Bits("SigBlk") & Bit(signal)) != 0;

    internal bool Ignores(int signal) => (Bits("SigIgn") & Bit(signal)) != 0;

    internal bool Catches(int signal) => (Bits("SigCgt") & Bit(signal)) != 0;

    /// <summary>
    /// Go catches every signal, so a handler alone proves nothing. The jacket also reserves over 100 GiB of addresses.
    /// </summary>
    internal bool HasJacket => Catches(JacketProtocol.JacketSignal)
        && (!long.TryParse(this["VmSize"].Split(' ')[0], CultureInfo.InvariantCulture, out long kib)
            || kib > 100 << 20);

    /// <summary>True for a thread that has exited while others of its process still run.</summary>
    internal bool HasEnded => this["State"].StartsWith('Z');

    /// <summary>Null: it is gone, or a zombie.</summary>
    internal static ProcessStatus? OfLiving(int pid) => Read($"/proc/{pid}") is { IsZombie: false } one ? one : null;

    /// <summary>Whether a process is gone, or is exiting after SIGKILL.</summary>
    internal static bool IsKilled(int pid) => OfLiving(pid) is not { } one || (one.Bits("ShdPnd") & Bit(9)) != 0;

    /// <summary>Null: there is none any more.</summary>
    /// <param name="path">"/proc/1000", "/proc/1000/task/1001".</param>
    internal static ProcessStatus? Read(string path) =>
        ProcFiles.Text(path + "/status") is { } text ? new ProcessStatus(text) : null;

    private static ulong Bit(int signal) => 1ul << (signal - 1);

    private ulong Bits(string name) =>
        ulong.TryParse(this[name], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong bits) ? bits : 0;

    private int Number(params ReadOnlySpan<string> names)
    {
        foreach (string name in names)
        {
            if (int.TryParse(this[name], NumberStyles.None, CultureInfo.InvariantCulture, out int number))
            {
                return number;
            }
        }

        return 0;
    }
}
