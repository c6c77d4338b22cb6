using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Redo;

/// <summary>Turns an action's updates into the entries of an image, and checks their bases once more.</summary>
internal static class RedoBuilder
{
    /// <summary>The image with its entries, by path; none for updates that change nothing after all.</summary>
    /// <exception cref="StoreRefusedException">Another program changed a file in spite of its locks.</exception>
    internal static RedoImage Build(RedoImage image, IEnumerable<FileUpdate> updates, LockOwner owner, RootFolder root)
    {
        List<RedoEntry> entries = [];
        foreach (FileUpdate update in updates.OrderBy(update => update.Path.Text, StringComparer.Ordinal))
        {
            if (EntryOf(update, owner.Held[update.Path.Text], root) is { } entry)
            {
                entries.Add(entry);
            }
        }

        return image with { Entries = entries };
    }

    /// <summary>Null where nothing is changed.</summary>
    private static RedoEntry? EntryOf(FileUpdate update, LockedFile file, RootFolder root)
    {
        switch (update.Seen.Exists, update.Exists)
        {
            case (true, true):
                byte[] hash = ContentHash.Of(update.Content.Span);
                return update.Length == update.Seen.Size && hash.AsSpan().SequenceEqual(update.Seen.Hash)
                    ? null
                    : new RedoEntry(
                        update.Path, RedoKind.Write, update.Seen, CheckedBase(update, file, root), update.Length, hash,
                        update.Content);
            case (true, false):
                CheckedBase(update, file, root);
                return new RedoEntry(update.Path, RedoKind.Delete, update.Seen, BaseSectors.None, 0, [], default);
            case (false, true):
                CheckMissing(update, root);
                return new RedoEntry(
                    update.Path, RedoKind.Create, update.Seen, BaseSectors.None, update.Length,
                    ContentHash.Of(update.Content.Span), update.Content);
            default:
                return null;
        }
    }

    private static BaseSectors CheckedBase(FileUpdate update, LockedFile file, RootFolder root)
    {
        bool same = file.File is not null && root.Names(update.Path, file.File)
            && FileStat.Of(file.File).Size == update.Seen.Size;
        if (same)
        {
            (BaseSectors sectors, byte[] hash) = BaseSectors.Of(file.File!, update.Length);
            if (hash.AsSpan().SequenceEqual(update.Seen.Hash))
            {
                return sectors;
            }
        }

        throw Changed(update);
    }

    private static void CheckMissing(FileUpdate update, RootFolder root)
    {
        if (root.Open(update.Path) is { } appeared)
        {
            appeared.File.Dispose();
            throw Changed(update);
        }
    }

    private static StoreRefusedException Changed(FileUpdate update) => new(
        RefusalCode.Resource,
        $"'{update.Path}' was changed by a program that takes no lock while this transaction worked on it: "
        + "make that program lock the file, and retry as a new transaction.");
}
