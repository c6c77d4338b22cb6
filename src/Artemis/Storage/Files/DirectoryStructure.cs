namespace Ccr.Artemis;

/// <summary>
/// Captures and restores the directories and symbolic links under --files. Another machine has none of them, and a
/// database does not start without its empty directories and their permissions. Each is stored as an empty unlinked
/// file, which an older Ccr skips. A link's path is followed by NUL and its target.
/// </summary>
internal static class DirectoryStructure
{
    private const int OwnersRights = 0x1C0;

    /// <summary>Null: it is neither.</summary>
    internal static CapturedFile? Read(string path, FileState state)
    {
        string? target = state.IsFolder || state.IsPlain ? null : NamedFiles.LinkTarget(path);
        return !state.IsFolder && target is null ? null : new CapturedFile
        {
            Version = new FileVersion
            {
                Key = state.Key,
                Path = target is null ? path : $"{path}\0{target}",
                Size = 0,
                ChangedNs = 0,
                CapturedAtNs = 0,
                Mode = (uint)state.Rights,
                Flags = CaptureFlags.Unlinked | CaptureFlags.Shape,
                Capture = 0,
                Changed = [],
            },
        };
    }

    /// <summary>Before files are put back: all directories are there afterwards, and may be written to.</summary>
    internal static void Make(CheckpointImage image, DisplacedFiles displaced)
    {
        foreach ((string path, string? target, _) in All(image))
        {
            FileState? there = FileState.Under(path);
            bool isRight = target is null
                ? FileState.Behind(path) is { IsFolder: true } // also by a link: this machine may keep it elsewhere
                : there is not null && NamedFiles.LinkTarget(path) == target;
            if (!isRight)
            {
                MakeAnew(path, target, there, displaced);
            }

            if (target is null && FileState.Behind(path) is { } folder)
            {
                Give(path, folder.Rights | OwnersRights);
            }
        }
    }

    /// <summary>After that.</summary>
    internal static void GiveRights(CheckpointImage image)
    {
        foreach ((string path, _, int rights) in All(image).Where(one => one.Target is null).Reverse())
        {
            Give(path, rights);
        }
    }

    /// <summary>A directory before what is in it.</summary>
    private static IEnumerable<(string Path, string? Target, int Rights)> All(CheckpointImage image) =>
        from file in image.Files.Values
        where file.IsShape
        let parts = file.Version.Path.Split('\0')
        orderby parts[0].Length
        select (parts[0], parts.ElementAtOrDefault(1), (int)file.Version.Mode);

    private static void MakeAnew(string path, string? target, FileState? there, DisplacedFiles displaced)
    {
        if (there is { } other)
        {
            displaced.Take(path, other);
        }

        if (FileState.Behind(Path.GetDirectoryName(path)!) is null)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!); // above what --files names
        }

        if (target is null)
        {
            NamedFiles.MakeFolder(path);
        }
        else
        {
            NamedFiles.MakeSymbolicLink(path, target);
        }
    }

    /// <summary>A directory of another user's keeps what it has.</summary>
    private static void Give(string path, int rights)
    {
        if (FileState.Behind(path)?.Rights != rights)
        {
            _ = Libc.chmod(path, (uint)rights);
        }
    }
}
