using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Moves files that were created after a checkpoint out of the way, during a restart. They go into a directory of the
/// group, possibly on another file system, and are not deleted.
/// </summary>
internal sealed class DisplacedFiles(string folder)
{
    /// <summary>What was moved, and where it is now.</summary>
    internal List<(string From, string To)> Moved { get; } = [];

    /// <summary>The files whose ends were cut off, and where those are now.</summary>
    internal List<(string From, string To)> Cut { get; } = [];

    /// <summary>Moves what stands under a name.</summary>
    internal void Take(string path, FileState there)
    {
        string to = FreeName(Path.GetFileName(path));
        Move(path, there, to);
        Moved.Add((path, to));
    }

    /// <summary>Copies what a file has from an offset on. Other programs may have appended it.</summary>
    internal void KeepEnd(string path, long offset)
    {
        using SafeFileHandle? from = NamedFiles.OpenPlain(path, out FileState state);
        if (from is not null && state.Size > offset)
        {
            string name = Path.GetFileName(path), to = FreeName(name[..Math.Min(name.Length, 60)] + ".end");
            using SafeFileHandle end = Libc.OpenWithoutLock(
                to, Libc.OpenReadWrite | Libc.OpenCreate, (uint)(UnixFileMode.UserRead | UnixFileMode.UserWrite));
            NamedFiles.Copy(from, end, offset);
            Cut.Add((path, to));
        }
    }

    private string FreeName(string name)
    {
        Directory.CreateDirectory(folder);
        string free = Path.Combine(folder, name);
        for (int i = 2; FileState.Under(free) is not null; i++)
        {
            free = Path.Combine(folder, $"{name}.{i}");
        }

        return free;
    }

    private static void Move(string path, FileState there, string to)
    {
        if (NamedFiles.TryRename(path, to))
        {
            return;
        }

        if (there.IsFolder)
        {
            NamedFiles.MakeFolder(to);
            foreach (string inside in NamedFiles.Inside(path))
            {
                string from = Path.Combine(path, inside);
                Move(from, FileState.Under(from)!.Value, Path.Combine(to, inside));
            }

            NamedFiles.RemoveFolder(path);
            return;
        }

        if (there.IsPlain)
        {
            NamedFiles.Make(to, like: path);
            NamedFiles.SetRights(to, there.Rights);
        }

        NamedFiles.Remove(path); // links, pipes and sockets hold nothing
    }
}
