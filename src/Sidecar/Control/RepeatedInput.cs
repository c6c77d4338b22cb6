using System.Runtime.InteropServices;

namespace Ccr.Sidecar;

/// <summary>
/// The standard input of a command that may run again. Without its input, psql would succeed at doing nothing, and that
/// empty transaction would be reported as committed.
/// </summary>
internal sealed partial class RepeatedInput
{
    private const int FromStart = 0, FromHere = 1, WindowsInput = -10;

    /// <summary>The position at the first run, or -1 for a pipe.</summary>
    private readonly long _start = Seek(0, FromHere);

    /// <summary>Returns false if the input cannot be read again.</summary>
    public bool TryRewind() => !Console.IsInputRedirected || (_start >= 0 && Seek(_start, FromStart) >= 0);

    /// <summary>A FileStream keeps its position to itself, so the command would not see it.</summary>
    private static long Seek(long offset, int from)
    {
        const int Pipe = 3;
        if (!OperatingSystem.IsWindows())
        {
            return lseek(0, offset, from);
        }

        nint input = GetStdHandle(WindowsInput);
        return GetFileType(input) != Pipe && SetFilePointerEx(input, offset, out long position, from) != 0
            ? position
            : -1;
    }

    [LibraryImport("libc")]
    private static partial long lseek(int file, long offset, int from);

    [LibraryImport("kernel32")]
    private static partial nint GetStdHandle(int which);

    [LibraryImport("kernel32")]
    private static partial int GetFileType(nint file);

    [LibraryImport("kernel32")]
    private static partial int SetFilePointerEx(nint file, long offset, out long position, int from);
}
