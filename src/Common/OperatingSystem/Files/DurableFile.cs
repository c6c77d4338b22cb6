using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>Changes to small files that survive a power failure once the call has returned.</summary>
internal static class DurableFile
{
    /// <summary>
    /// Replaces a file's content: afterwards the new one is there, also after a stop of the machine, or an exception
    /// tells. It belongs to the owner of its folder.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="content">Its new content.</param>
    /// <param name="mode">Who may do what with it; null: what the process' mask says.</param>
    /// <remarks>On Windows any mode means its owner alone, and null what its folder says.</remarks>
    /// <exception cref="IOException">It could not be written or forced; the old content may still stand.</exception>
    internal static void Replace(string path, ReadOnlySpan<byte> content, UnixFileMode? mode = null)
    {
        string fresh = path + ".new";
        using (FileStream file = Create(fresh, mode))
        {
            file.Write(content);
            Disk.Force(file.SafeFileHandle, fresh);
        }

        FileOwner.TakeFromFolder(fresh);
        Disk.Rename(fresh, path);
        Folder.Force(Path.GetDirectoryName(path)!);
    }

    /// <summary>Replaces content of a fixed length, and less than a sector, in place. That needs one flush.</summary>
    internal static void Overwrite(string path, ReadOnlySpan<byte> content)
    {
        if (!File.Exists(path))
        {
            Replace(path, content);
            return;
        }

        using SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.Write);
        RandomAccess.Write(file, content, 0);
        Disk.Force(file, path);
    }

    /// <summary>Costs no flush if there is no such file.</summary>
    internal static void Delete(string path)
    {
        if (File.Exists(path))
        {
            File.Delete(path);
            Folder.Force(Path.GetDirectoryName(path)!);
        }
    }

    /// <summary>Also creates the directories above it, with the process's mask.</summary>
    internal static void CreateDirectory(string path, UnixFileMode? mode = null)
    {
        if (Directory.Exists(path) || Path.GetDirectoryName(path) is not { } parent)
        {
            return;
        }

        CreateDirectory(parent);
        _ = Platform.IsWindows || mode is null
            ? Directory.CreateDirectory(path)
            : Directory.CreateDirectory(path, mode.Value);
        Folder.Force(parent);
    }

    private static FileStream Create(string path, UnixFileMode? mode)
    {
        FileStreamOptions options = new()
        {
            Mode = FileMode.Create,
            Access = FileAccess.Write,
            Share = FileShare.None,
            BufferSize = 0,
        };
        if (Platform.IsWindows)
        {
            return mode is null ? new FileStream(path, options) : AccessLists.MakeFile(path);
        }

        options.UnixCreateMode = mode;
        return new FileStream(path, options);
    }
}
