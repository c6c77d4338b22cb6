using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Redo;

/// <summary>
/// The folders that exist only for prepared files. Each image lists all of them that it uses, so that the last rollback
/// removes them. An empty folder that stayed would keep its name from files for good.
/// </summary>
internal sealed class NewFolders(RootFolder root)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, HashSet<AtomicActionId>> _users = new(FileName.Comparer);
    private readonly Dictionary<AtomicActionId, IReadOnlyList<string>> _used = [];

    /// <summary>Returns the image with the new folders of its files. Call it before they are made.</summary>
    internal RedoImage Join(RedoImage image)
    {
        FilePath[] files = [.. image.Entries.Where(one => one.Kind == RedoKind.Create).Select(one => one.Path)];
        if (files.Length == 0)
        {
            return image;
        }

        lock (_gate)
        {
            IEnumerable<string> folders = files.SelectMany(
                file => file.Folders().Where(_users.ContainsKey).Concat(root.MissingFolders(file)));
            image = image with { Folders = [.. folders.Distinct().Order(StringComparer.Ordinal)] };
            Rejoin(image);
            return image;
        }
    }

    /// <summary>Notes the folders that an image lists.</summary>
    internal void Rejoin(RedoImage image)
    {
        lock (_gate)
        {
            foreach (string folder in image.Folders)
            {
                _used[image.Key.Action] = image.Folders;
                _users.TryAdd(folder, []);
                _users[folder].Add(image.Key.Action);
            }
        }
    }

    /// <summary>A transaction has ended. If it keeps its files, their folders are no longer new.</summary>
    internal void Leave(AtomicActionId action, bool keeps)
    {
        lock (_gate)
        {
            _used.Remove(action, out IReadOnlyList<string>? folders);
            foreach (string folder in folders ?? [])
            {
                if (_users.TryGetValue(folder, out HashSet<AtomicActionId>? users)
                    && users.Remove(action) && (keeps || users.Count == 0))
                {
                    _users.Remove(folder);
                }
            }
        }
    }
}
