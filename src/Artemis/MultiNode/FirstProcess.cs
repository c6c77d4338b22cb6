using System.Globalization;

namespace Ccr.Artemis;

/// <summary>Reads from /proc whether a program's first process runs, and whether the others have outlived it.</summary>
internal static class FirstProcess
{
    private const int Exiting = 4; // PF_EXITING, in field 9 of /proc/PID/stat
    private const int SigTerm = 15;

    /// <summary>False before it has started, and once all its threads are exiting.</summary>
    internal static bool IsRunning(GroupFolder folder) => folder.First is { } pid
        && ProcFiles.Threads($"/proc/{pid}").Any(thread => ProcFiles.Text($"{thread}/stat") is [_, ..] stat
            && (long.Parse(stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[6], CultureInfo.InvariantCulture)
                & Exiting) == 0);

    /// <summary>
    /// True if it has ended without a kill or a crash, and other processes run on. Only then does process 1 add SIGTERM
    /// to its signalfd (watch_signals in launcher/init.c).
    /// </summary>
    internal static bool HasLeftOthers(GroupFolder folder)
    {
        try
        {
            return folder.Init is { } init && NamedFiles.Inside($"/proc/{init}/fdinfo").Exists(
                number => ProcFiles.Text($"/proc/{init}/fdinfo/{number}")?.Split('\n').Any(TakesSigTerm) == true);
        }
        catch (IOException)
        {
            return false; // process 1 has ended too
        }
    }

    private static bool TakesSigTerm(string line) => line.Split('\t') is ["sigmask:", var mask]
        && (ulong.Parse(mask, NumberStyles.HexNumber, CultureInfo.InvariantCulture) & (1ul << (SigTerm - 1))) != 0;
}
