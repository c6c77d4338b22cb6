using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>
/// The position of the standard input, which child processes share. A FileStream would keep its position to itself.
/// </summary>
internal sealed class InputPosition
{
    private const int FromStart = 0, FromHere = 1, WindowsInput = -10, WindowsPipe = 3;

    /// <summary>The position when this object was created, or -1 for a pipe.</summary>
    private readonly long _start = Seek(0, FromHere);

    /// <summary>Returns false if the input cannot be read again. A terminal can.</summary>
    public bool TryRewind() => !Console.IsInputRedirected || (_start >= 0 && Seek(_start, FromStart) >= 0);

    private static long Seek(long offset, int from)
    {
        using SafeFileHandle input = new(Platform.IsWindows ? Win32.GetStdHandle(WindowsInput) : 0, ownsHandle: false);
        if (!Platform.IsWindows)
        {
            return Libc.lseek(input, offset, from);
        }

        return Win32.GetFileType(input) != WindowsPipe && Win32.SetFilePointerEx(input, offset, out long at, from) != 0
            ? at
            : -1;
    }
}
