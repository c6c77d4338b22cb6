using System.Runtime.Versioning;
using System.Security.Cryptography;
using System.Security.Principal;
using System.Text;

namespace Ccr.Transport;

/// <summary>
/// The file that stands at a socket's path on Windows, and names the pipe and its owner. Any user can take any free
/// name of a pipe: so the name is drawn at each start, and the rights of the node's folder say who may publish one.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class PipeFile : IDisposable
{
    private const string Head = "ccr-pipe";
    private const int Digits = 32, OctetsMax = 512;

    private readonly string _path;
    private readonly string _drawn = RandomNumberGenerator.GetHexString(Digits);
    private readonly FileStream _file;

    /// <summary>Takes the path, also from a dead process. While the file is open, no other process can.</summary>
    /// <exception cref="IOException">It cannot be taken; the message says what to do.</exception>
    internal PipeFile(string path, SecurityIdentifier? group)
    {
        _path = Path.GetFullPath(path);
        try
        {
            if (File.Exists(path) && IsAnotherFile())
            {
                throw new IOException(
                    $"Cannot listen on unix:{path}: the file exists and is not a socket. Move it away.");
            }

            SystemError removed = Win32.WithRetries(TryRemove);
            _file = removed.Problem == Problem.InUse
                ? throw new IOException(
                    $"Cannot listen on unix:{path}: another process listens there. Stop it, or use another data "
                    + "directory.", removed.As($"'{path}' is open"))
                : AccessLists.MakeFile(_path, group);
        }
        catch (Exception refused) when (refused is UnauthorizedAccessException or DirectoryNotFoundException)
        {
            throw new IOException($"Cannot listen on unix:{path}: {refused.Message}", refused);
        }

        Pipe = NameOf(_drawn, _file);
    }

    /// <summary>The pipe's name.</summary>
    internal string Pipe { get; }

    /// <summary>What the file at a path says; null: there is none, or it says nothing yet.</summary>
    internal static (string Pipe, string Owner)? Read(string path)
    {
        try
        {
            using FileStream file = OpenToRead(path);
            return LinesOf(file) is [Head, string drawn, string owner, ""] && drawn.All(char.IsAsciiHexDigit)
                ? (NameOf(drawn, file), owner)
                : null;
        }
        catch (IOException)
        {
            return null; // or it is being removed
        }
    }

    /// <summary>Lets clients find the pipe, once it is there.</summary>
    internal void Publish() => _file.Write(Encoding.ASCII.GetBytes($"{Head}\n{_drawn}\n{NamedPipe.Owner}\n"));

    /// <inheritdoc/>
    public void Dispose()
    {
        _file.Dispose();
        _ = TryRemove(); // one that stays leads to no pipe
    }

    private static FileStream OpenToRead(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0);

    /// <summary>A stop of the machine may have left zeros.</summary>
    private static string[] LinesOf(FileStream file)
    {
        Span<byte> octets = stackalloc byte[OctetsMax];
        return Encoding.ASCII.GetString(octets[..file.Read(octets)]).Trim('\0').Split('\n');
    }

    /// <summary>With the file's own number: a copy of a node's folder does not lead to that node.</summary>
    private static string NameOf(string drawn, FileStream file) =>
        $"ccr-{drawn}-{FileStat.Of(file.SafeFileHandle).Inode:X}";

    private bool IsAnotherFile()
    {
        using FileStream file = OpenToRead(_path);
        return LinesOf(file) is not ([""] or [Head, ..]);
    }

    private SystemError TryRemove()
    {
        try
        {
            Disk.Remove(_path);
            return default;
        }
        catch (IOException failure)
        {
            return SystemError.Of(failure);
        }
    }
}
