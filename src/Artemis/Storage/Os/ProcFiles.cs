using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Reads files under /proc, where a process may exit at any time. A pause does that many times for each process, and
/// the base library's locks, buffers and exceptions would take several times as long as the kernel.
/// </summary>
internal static class ProcFiles
{
    private const int FirstBytes = 4096;

    [ThreadStatic]
    private static byte[]? s_room;

    private static byte[] Room => s_room ??= new byte[FirstBytes];

    /// <summary>The content of a file. Null if it no longer exists, or may not be read.</summary>
    internal static string? Text(string path)
    {
        using SafeFileHandle? file = Libc.Open(Libc.AtFdCwd, path, Libc.OpenReadOnly, 0, out _);
        try
        {
            return file is null ? null : TextOf(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>What a link leads to; null: it is gone, or may not be read.</summary>
    internal static string? Link(string path) =>
        Libc.readlink(path, Room, Room.Length) is >= 0 and var length
            ? FileNames.Read(Room.AsSpan(0, (int)length))
            : null;

    /// <summary>The directories of the threads of a process; none if it is gone.</summary>
    /// <param name="process">"/proc/1000".</param>
    internal static string[] Threads(string process)
    {
        try
        {
            return [.. NamedFiles.Inside(process + "/task").Select(thread => $"{process}/task/{thread}")];
        }
        catch (IOException)
        {
            return [];
        }
    }

    private static string TextOf(SafeFileHandle file)
    {
        int length = 0;
        for (int got; (got = RandomAccess.Read(file, Room.AsSpan(length), length)) > 0;)
        {
            length += got;
            if (length < FirstBytes / 2)
            {
                break; // the kernel gives less than a page only at the end, and would make the text anew to say so
            }

            if (length == Room.Length)
            {
                Array.Resize(ref s_room, 2 * length);
            }
        }

        return Encoding.UTF8.GetString(Room, 0, length);
    }
}
