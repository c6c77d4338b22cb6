using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Ccr.Os;

/// <summary>A text that differs between a file and its copies. Callers store it, so no form of it may change.</summary>
internal static class FileIdentity
{
    /// <summary>Names the portable form and its version. The form of Linux and Windows begins with a digit.</summary>
    private const string PortableForm = "portable-1";

    /// <summary>
    /// The inode and the birth time. .NET has no birth time that is stable on every system, so the portable form has
    /// the path instead. Null: the file cannot be examined.
    /// </summary>
    internal static async Task<string?> OfAsync(string path, CancellationToken cancellation)
    {
        if (!Platform.IsPortable)
        {
            return FileStat.Behind(path) is { } file
                ? FormattableString.Invariant($"{file.Inode}/{file.BornNs}")
                : null;
        }

        path = Path.GetFullPath(path);
        return await ReadInodeAsync(path, cancellation).ConfigureAwait(false) is { } inode
            ? FormattableString.Invariant($"{PortableForm}/{inode}/{path}")
            : null;
    }

    /// <summary>.NET reports no inode, and struct stat differs between systems. POSIX defines "ls -i".</summary>
    private static async Task<ulong?> ReadInodeAsync(string path, CancellationToken cancellation)
    {
        ProcessStartInfo start = new("/bin/ls", ["-diL", path])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Clear(); // some variables turn colors on
        try
        {
            ProcessTextOutput ls = await Process.RunAndCaptureTextAsync(start, cancellation).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            return ls.ExitStatus.ExitCode == 0 && ulong.TryParse(
                ls.StandardOutput.TrimStart().Split(' ')[0], NumberStyles.None, CultureInfo.InvariantCulture,
                out ulong inode)
                ? inode
                : null;
        }
        catch (Win32Exception e)
        {
            throw new IOException($"'{path}' cannot be examined without /bin/ls: {e.Message}", e);
        }
    }
}
