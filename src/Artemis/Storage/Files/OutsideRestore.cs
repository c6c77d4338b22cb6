using Ccr.Artemis.Storage;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// Prepares a restart for the closed files of an <see cref="OutsideList"/>. On the machine that took the checkpoint,
/// the undo log restores them, which keeps the changes of other programs. Elsewhere, and after a reboot, they come
/// from the checkpoint.
/// </summary>
internal sealed class OutsideRestore(GroupFolder folder, OutsideList? saved)
{
    private readonly OutsideList? _local = OutsideList.Of(folder);

    internal bool HasMoved => saved is not null && (saved.History != _local?.History || !saved.IsOfThisBoot);

    /// <summary>Whether the checkpoint has this path as a closed file outside --files.</summary>
    internal bool Has(string path) => saved?.Paths.GetValueOrDefault(path).State == OutsideState.Stored;

    /// <summary>Removes what the program has removed, and returns the paths that must not be restored.</summary>
    /// <param name="names">Those of the checkpoint.</param>
    /// <param name="read">The files that the program has open for reading.</param>
    /// <param name="displaced">Takes what is removed.</param>
    /// <param name="notices">Told what cannot be restored. That does not stop a failover.</param>
    internal HashSet<string> Prepare(
        IEnumerable<FileMetadata.Name> names, HashSet<string> read, DisplacedFiles displaced, ILogger notices)
    {
        IEnumerable<string> stored = saved?.Paths.Keys.Where(Has) ?? [];
        if (!HasMoved)
        {
            return [.. stored.Where(path => !read.Contains(path) || !NamedFiles.IsMissing(path))];
        }

        HashSet<string> failed = [.. Removed(saved!).OrderByDescending(path => path.Length)
            .Where(path => !TryRemove(path, displaced))];
        failed.UnionWith(names.OrderBy(one => one.Path.Length).Where(IsObstructed).Select(one => one.Path)
            .Where(path => !TryRemove(path, displaced, anyKind: true)));
        failed.UnionWith(stored.Where(path => !CanWrite(path)));
        if (failed.Count > 0)
        {
            notices.Tell(
                $"The program's changes to {UncoveredPaths.Quoted(failed)} are lost: this user may not write there.");
        }

        return failed;
    }

    /// <summary>Call it when the files are restored.</summary>
    internal void Finish()
    {
        if (HasMoved)
        {
            saved!.History = Guid.NewGuid();
            saved.Paths = new(saved.Paths.Select(one => KeyValuePair.Create(one.Key, (false, one.Value.State))));
        }

        (saved ?? _local)?.Save(folder);
    }

    internal static bool CanWrite(string path) => FileState.Under(path) switch
    {
        { IsFolder: true } => true,
        { IsPlain: true } => NamedFiles.Permits(path, Libc.MayWrite) || FileRestore.IsOwnAndReadOnly(path),
        _ => NamedFiles.Permits(NamedFiles.ExistingAbove(path), Libc.MayWrite),
    };

    /// <summary>A socket, and a directory that still has entries, may belong to another program.</summary>
    private static bool TryRemove(string path, DisplacedFiles displaced, bool anyKind = false)
    {
        try
        {
            if (FileState.Under(path) is { } there
                && (anyKind || there is { IsFolder: false, Kind: not FileState.Socket }))
            {
                displaced.Take(path, there);
            }

            _ = Libc.rmdir(path);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Whether another kind of file has the path. A link to a directory may be this machine's own.</summary>
    private bool IsObstructed(FileMetadata.Name name) => saved!.Paths.GetValueOrDefault(name.Path).State switch
    {
        OutsideState.Stored when name.Kind != FileState.Socket => FileState.Under(name.Path) is { } there
            && name.Kind != (name.Kind == FileState.Folder ? FileState.Behind(name.Path) : there)?.Kind,
        OutsideState.Open => FileState.Behind(name.Path) is { IsFolder: true },
        _ => false,
    };

    /// <summary>A former primary also has what the program created there after its last checkpoint.</summary>
    private IEnumerable<string> Removed(OutsideList list)
    {
        UncoveredPaths uncovered = new(folder, GroupSettings.Read(folder) ?? new GroupSettings());
        return (_local?.Paths ?? []).Where(one => one.Value.IsNew && !list.Paths.ContainsKey(one.Key)
                && !list.Overflow.Any(directory => SystemPaths.IsIn(one.Key, directory)))
            .Concat(list.Paths.Where(one => one.Value.State == OutsideState.Removed))
            .Select(one => one.Key).Where(uncovered.Contains);
    }
}
