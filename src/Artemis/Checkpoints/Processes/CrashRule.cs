namespace Ccr.Artemis.Checkpoints.Processes;

/// <summary>Decides which ends of a process are crashes (docs/artemis/service.md).</summary>
internal static class CrashRule
{
    internal const int BySignal = 128;

    private const int Interrupt = 2, Quit = 3, Abort = 6, User1 = 10, User2 = 12, Terminate = 15;

    /// <summary>SIGKILL, and the signals of faults.</summary>
    private static readonly ulong Fatal = Bits(4, 5, Abort, 7, 8, Libc.SigKill, 11, 31);

    /// <summary>A closed pipe or terminal and a process's own timers send none of these.</summary>
    private static readonly ulong Sent = Bits(Interrupt, Quit, User1, User2, Terminate);

    private static readonly ulong Requests = Bits(Interrupt, Quit, Abort, Terminate);

    /// <summary>The code of a signal from outside that makes a process shut down, or null.</summary>
    /// <param name="process">What the jacket has noted.</param>
    /// <param name="group">The group's settings.</param>
    /// <param name="isJava">A JVM takes SIGQUIT as a request for a thread dump, and jcmd sends it.</param>
    internal static int? ShutdownOf(ProcessTable.Entry process, GroupSettings group, bool isJava) =>
        (process.FromOutside & (group.NeverEnds ? ~(isJava ? Bits(Quit) : 0) : Fatal)) is > 0 and var signals
            ? BySignal + (int)ulong.Log2(signals) + 1
            : null;

    /// <summary>The exit code of the crash as a shell reports it, or null if the end is none.</summary>
    /// <param name="process">What the jacket has noted.</param>
    /// <param name="status">As wait gives it.</param>
    /// <param name="group">The group's settings.</param>
    internal static int? CodeOf(ProcessTable.Entry process, int status, GroupSettings group)
    {
        (int signal, int code) = (status & 0x7F, (status >> 8) & 0xFF);
        bool serves = group.NeverEnds && process.Role != ProcessRole.Helper;
        if (signal == 0)
        {
            return serves && code != 0 && (process.FromGroup & Requests) == 0 ? code : null;
        }

        ulong counted = serves ? ulong.MaxValue
            : group.NeverEnds ? Fatal | Sent
            : group.IsService ? Fatal | Bits(Terminate)
            : Fatal;
        return (counted & Bits(signal)) != 0 && (process.FromGroup & Bits(signal, Terminate)) == 0
            ? BySignal + signal
            : null;
    }

    /// <summary>Whether such an end usually comes from outside, and so says nothing about the program.</summary>
    internal static bool IsKill(int code) => code - BySignal is 1 or Interrupt or Quit or Libc.SigKill or Terminate;

    private static ulong Bits(params ReadOnlySpan<int> signals)
    {
        ulong bits = 0;
        foreach (int signal in signals)
        {
            bits |= 1ul << (signal - 1);
        }

        return bits;
    }
}
