using Ccr.Artemis.Storage;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>Applies <see cref="FileMetadata"/> in a restart, when the files have their content.</summary>
internal static class MetadataRestore
{
    private const long SecondNs = 1_000_000_000;

    /// <summary>Creates hard links and named pipes. A socket gets its name back when it is bound again.</summary>
    internal static void MakeNames(CheckpointImage image, FileMetadata metadata, DisplacedFiles displaced)
    {
        Dictionary<FileKey, string> first = FileMetadata.NamesOf(image).ToDictionary(one => one.Key, one => one.Path);
        foreach ((string path, FileKey key, int kind, int rights) in metadata.Names)
        {
            FileState? there = FileState.Under(path);
            if (kind == FileState.Fifo && first.TryAdd(key, path))
            {
                NamedFiles.MakeFolders(SystemPaths.ParentOf(path));
                if (there is null && Libc.mkfifo(path, (uint)rights) != 0)
                {
                    throw Libc.Error($"The named pipe '{path}' cannot be restored", Libc.LastError);
                }
            }
            else if (kind != FileState.Folder && first.TryGetValue(key, out string? original)
                && there?.Key != FileState.Under(original)?.Key)
            {
                if (there is { } other)
                {
                    displaced.Take(path, other);
                }

                // The two names may be in different file systems here.
                NamedFiles.MakeFolders(SystemPaths.ParentOf(path));
                if (!NamedFiles.TryLink(original, path))
                {
                    NamedFiles.MakeSymbolicLink(path, original);
                }
            }
        }
    }

    /// <summary>The last step, because every new name changes the time of its directory.</summary>
    internal static void SetAttributes(CheckpointImage image, FileMetadata metadata, ILogger notices)
    {
        ExtendedAttributes attributes = new();
        HashSet<string> failed = [];
        foreach ((string path, FileKey key, int kind, int rights) in FileMetadata.NamesOf(image).Concat(metadata.Names))
        {
            string own = kind == FileState.Folder ? path + "/" : path; // this machine may have a link to it
            if (!metadata.Files.TryGetValue(key, out FileMetadata.Entry saved) || kind == FileState.Socket
                || FileState.Under(own) is not { } now || now.Kind != kind)
            {
                continue;
            }

            if (metadata.Owners?.Of(key) is { } owner && owner != now.Owner && !TrySetOwner(own, now, owner))
            {
                failed.Add(path);
            }

            if (!saved.IsListed)
            {
                continue;
            }

            bool hasRights = now.Rights == rights || Libc.chmod(own, (uint)rights) == 0;
            bool hasTime = now.WrittenNs == saved.WrittenNs || TrySetTime(own, saved.WrittenNs);
            if (!attributes.TryRestore(own, rights, saved.Attributes) || (now.IsPlain && !(hasRights && hasTime)))
            {
                failed.Add(path);
            }
        }

        if (failed.Count > 0)
        {
            notices.Tell(
                $"The owner, permissions, time or extended attributes of {UncoveredPaths.Quoted(failed)} could not be "
                + "restored. Check the owner and the file system.");
        }
    }

    /// <summary>The kernel clears the setuid and setgid bits when the owner changes.</summary>
    private static bool TrySetOwner(string path, FileState file, FileOwners.Owner owner) =>
        Libc.lchown(path, owner.User, owner.Group) == 0 && (!file.IsPlain || Libc.chmod(path, (uint)file.Rights) == 0);

    private static bool TrySetTime(string path, long writtenNs)
    {
        FileTimes times = FileTimes.Changed(writtenNs);
        if (times.ChangedNs < 0)
        {
            (times.ChangedSeconds, times.ChangedNs) = (times.ChangedSeconds - 1, times.ChangedNs + SecondNs);
        }

        return Libc.utimensat(Libc.AtFdCwd, path, ref times, Libc.AtNoFollow) == 0;
    }
}
