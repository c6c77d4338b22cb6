namespace Ccr.Artemis;

/// <summary>
/// The folders and symbolic links among what --files names: another machine has none of them, and a database does not
/// start without its empty folders and their rights. Each is kept as an empty file without a name, which an older Ccr
/// passes over; a link's path is followed by NUL and its target.
/// </summary>
internal static class FolderShape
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

    /// <summary>Before files are put back: all folders are there afterwards, and may be written to.</summary>
    internal static void Make(CheckpointImage image, Aside aside)
    {
        foreach ((string path, string? target, _) in All(image))
        {
            FileState? there = FileState.Under(path);
            bool isRight = target is null
                ? FileState.Behind(path) is { IsFolder: true } // also by a link: this machine may keep it elsewhere
                : there is not null && NamedFiles.LinkTarget(path) == target;
            if (!isRight)
            {
                MakeAnew(path, target, there, aside);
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

    /// <summary>A folder before what is in it.</summary>
    private static IEnumerable<(string Path, string? Target, int Rights)> All(CheckpointImage image) =>
        from file in image.Files.Values
        where file.IsShape
        let parts = file.Version.Path.Split('\0')
        orderby parts[0].Length
        select (parts[0], parts.ElementAtOrDefault(1), (int)file.Version.Mode);

    private static void MakeAnew(string path, string? target, FileState? there, Aside aside)
    {
        if (there is { } other)
        {
            aside.Take(path, other);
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
            File.CreateSymbolicLink(path, target);
        }
    }

    /// <summary>A folder of another user's keeps what it has.</summary>
    private static void Give(string path, int rights)
    {
        if (FileState.Behind(path)?.Rights != rights)
        {
            _ = Libc.chmod(path, (uint)rights);
        }
    }
}
