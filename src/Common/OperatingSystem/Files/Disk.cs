using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>
/// Files as those need them who promise something. What was forced is there after the machine has stopped. Every
/// failure is an <see cref="IOException"/> that names the file; after a failed force nobody tries again.
/// </summary>
/// <remarks>
/// The base library's own flush reports success when fsync failed. So the system is called here, and the value that it
/// returns decides alone. Everything else that the base library does well is left to it.
/// </remarks>
internal static partial class Disk
{
    /// <summary>
    /// Opens a file for reading and writing at offsets, and makes it for its owner alone where there is none. It takes
    /// no lock, and others may open, rename and remove the file meanwhile.
    /// </summary>
    internal static SafeFileHandle Open(string path)
    {
        SafeFileHandle? file = Platform.IsWindows
            ? OnWindows.Open(path, out SystemError error)
            : OnLinux.Open(path, out error);
        return file ?? throw error.As($"'{path}' cannot be opened");
    }

    /// <summary>The whole content.</summary>
    internal static byte[] ReadAll(SafeFileHandle file)
    {
        byte[] octets = new byte[RandomAccess.GetLength(file)];
        int read = ReadAt(file, 0, octets);
        return read == octets.Length ? octets : octets[..read];
    }

    /// <summary>Reads up to the buffer's length; less only at the end of the file.</summary>
    internal static int ReadAt(SafeFileHandle file, long offset, Span<byte> octets)
    {
        int total = 0;
        while (total < octets.Length)
        {
            int read = RandomAccess.Read(file, octets[total..], offset + total);
            if (read == 0)
            {
                break;
            }

            total += read;
        }

        return total;
    }

    /// <summary>Writes all of it. The base library reports a failed or short write, but not of which file.</summary>
    internal static void WriteAt(SafeFileHandle file, long offset, ReadOnlySpan<byte> octets, string name)
    {
        try
        {
            RandomAccess.Write(file, octets, offset);
        }
        catch (Exception failure) when (IsOfDisk(failure))
        {
            throw new IOException($"'{name}' cannot be written: {failure.Message}", failure);
        }
    }

    /// <summary>Cuts or extends a file.</summary>
    internal static void SetLength(SafeFileHandle file, long length, string name)
    {
        try
        {
            RandomAccess.SetLength(file, length);
        }
        catch (Exception failure) when (IsOfDisk(failure))
        {
            throw new IOException($"'{name}' cannot be truncated: {failure.Message}", failure);
        }
    }

    /// <summary>Content and length are durable when it returns.</summary>
    /// <exception cref="ForceFailedException">Whether they are is unknown.</exception>
    internal static void Force(SafeFileHandle file, string name) =>
        Check(Platform.IsWindows ? OnWindows.Force(file) : OnLinux.Force(file), $"'{name}'");

    /// <summary>
    /// Sets space aside without changing the file's length, so that a later write cannot find the disk full. Where
    /// the file system knows no such thing, nothing is promised; what it refuses for another reason, it would refuse
    /// later, too.
    /// </summary>
    internal static void Reserve(SafeFileHandle file, long offset, long octets, string name)
    {
        if (octets == 0 || (FileStat.Of(file) is var stat && stat.Reserved >= Math.Max(stat.Size, offset + octets)))
        {
            return;
        }

        SystemError error = Platform.IsWindows
            ? OnWindows.Reserve(file, offset + octets)
            : OnLinux.Reserve(file, offset, octets);
        if (error.Problem is not (Problem.None or Problem.Unknown))
        {
            throw error.As($"There is no room for the {octets} bytes of '{name}'");
        }
    }

    /// <summary>
    /// Gives a file another name in the same folder, and takes that from whatever had it, in one step: after a stop of
    /// the machine the name leads to one of the two, and to this one once the folder was forced.
    /// </summary>
    internal static void Rename(string from, string to)
    {
        SystemError error = Platform.IsWindows ? OnWindows.Rename(from, to) : OnLinux.Rename(from, to);
        if (error.Problem != Problem.None)
        {
            throw error.As($"'{from}' cannot be renamed to '{to}'");
        }
    }

    /// <summary>Removes the name of a file, if it is there.</summary>
    internal static void Remove(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (UnauthorizedAccessException denied)
        {
            throw new IOException($"'{path}' cannot be removed: {denied.Message}", denied);
        }
    }

    /// <summary>
    /// Why what is forced in a folder would not survive a stop of the machine, as the rest of a sentence that begins
    /// with the folder; null: it would.
    /// </summary>
    internal static string? WhyVolatile(string path) =>
        Platform.IsWindows ? OnWindows.WhyVolatile(path) : OnLinux.WhyVolatile(path);

    /// <summary>Decides by what a force returned.</summary>
    internal static void Check(SystemError forced, string what)
    {
        if (forced.Number != 0)
        {
            throw new ForceFailedException(forced.As($"{what} could not be flushed to disk").Message);
        }
    }

    // Refused for a right that was taken away, or for a length that the file system does not know, is refused, too.
    private static bool IsOfDisk(Exception failure) =>
        failure is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException;
}
