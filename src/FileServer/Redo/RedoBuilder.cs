using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>Turns an action's updates into the entries of an image, and checks their bases once more.</summary>
internal static class RedoBuilder
{
    /// <summary>The image with its entries, by path; none for updates that change nothing after all.</summary>
    /// <exception cref="StoreRefusedException">Another program changed a file in spite of its locks.</exception>
    internal static RedoImage Build(RedoImage image, List<FileUpdate> updates, LockOwner owner, RootFolder root)
    {
        List<RedoEntry> entries = [];
        HashSet<FileUpdate?> moved = [.. updates.Select(update => update.From)];
        foreach (FileUpdate update in updates.OrderBy(update => update.Path.Text, StringComparer.Ordinal))
        {
            if (EntryOf(update, owner.Held[update.Path.Text], root, moved.Contains(update)) is { } entry)
            {
                entries.Add(entry);
            }
        }

        return image with { Entries = entries };
    }

    /// <summary>Null where nothing is changed.</summary>
    private static RedoEntry? EntryOf(FileUpdate update, LockedFile file, RootFolder root, bool isMoved)
    {
        if (!update.Existed)
        {
            if (!update.Exists)
            {
                return null;
            }

            CheckMissing(update, root);
            return new RedoEntry(update.Path, RedoKind.Create, 0, update.Length, [.. update.Ranges()])
            {
                From = update.From?.Path,
            };
        }

        if (file.File is not { } there || !root.Names(update.Path, there) || FileStat.Of(there).Size != update.BaseSize
            || update.Stamp?.Fits(FileStat.Of(there)) == false)
        {
            throw Changed(update);
        }

        RedoRange[] ranges = [.. update.Ranges().Select(range => WithCheckedBase(update, range, there))];
        RedoKind kind = !update.Exists ? RedoKind.Delete
            : isMoved || update.From is not null ? RedoKind.Recreate
            : RedoKind.Write;
        bool isSame = kind == RedoKind.Write && update.Length == update.BaseSize
            && ranges.All(range => FilePieces.AreIn(there, range.Offset, range.Content.Span));
        return isSame ? null : new RedoEntry(update.Path, kind, update.BaseSize, update.Length, ranges)
        {
            From = update.From?.Path,
            Stamp = ranges is [var whole] && whole.BaseLength < update.BaseSize ? update.Stamp : null,
        };
    }

    private static RedoRange WithCheckedBase(FileUpdate update, RedoRange range, SafeFileHandle file)
    {
        BaseSectors now = BaseSectors.Of(file, range.Offset, range.BaseLength, range.Length);
        return now.Sums.AsSpan().StartsWith(range.Sectors.Sums)
            ? range with { Sectors = now }
            : throw Changed(update);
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
