using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>How a file stands to the update that is to be applied to it.</summary>
internal enum BaseState
{
    /// <summary>It is the base, or the base half overwritten by us.</summary>
    Unapplied,

    /// <summary>It is what the update makes of it, and the commit had begun.</summary>
    Applied,

    /// <summary>It is something else: another program has changed it.</summary>
    Damaged,
}

/// <summary>
/// Compares a file with the base in its ready record, before anything is overwritten (SEM-20). Its content alone tells:
/// a folder that was copied, restored or moved holds the same files under other inodes.
/// </summary>
/// <param name="root">The served directory.</param>
/// <param name="image">The branch.</param>
/// <param name="entry">The update.</param>
/// <param name="file">The locked file.</param>
/// <param name="ownUntilNs">Only a change before this time can be one of this commit.</param>
internal sealed class BaseCheck(RootFolder root, RedoImage image, RedoEntry entry, LockedFile file, long ownUntilNs)
{
    private bool MayHaveBegun => ownUntilNs != long.MinValue;

    /// <summary>The state, and a sentence when it is damaged.</summary>
    internal (BaseState State, string? Damage) Run()
    {
        try
        {
            return entry.Kind switch
            {
                _ when entry.From is not null => Move(),
                RedoKind.Create => Create(),
                RedoKind.Recreate => Recreate(),
                RedoKind.Delete => Delete(),
                _ => Write(),
            };
        }
        catch (StoreRefusedException noFile)
        {
            return (BaseState.Damaged, noFile.Message);
        }
    }

    /// <summary>The sentence for a file that should not be there.</summary>
    internal static string Appeared(RedoEntry entry) =>
        $"'{entry.Path}' was to be created, but another program created it meanwhile; it was left as it is.";

    private (BaseState State, string? Damage) Create()
    {
        OpenedFile? there = root.Open(entry.Path);
        if (there is null)
        {
            return (BaseState.Unapplied, null);
        }

        using (there.File)
        {
            return IsApplied(there.File) ? (BaseState.Applied, null) : (BaseState.Damaged, Appeared(entry));
        }
    }

    private (BaseState State, string? Damage) Delete() => file.File switch
    {
        null => MayHaveBegun ? (BaseState.Applied, null) : Removed(),
        var there => IsBase(entry, there) ? (BaseState.Unapplied, null) : Changed(),
    };

    /// <summary>The base may have the new content, and still has to make way.</summary>
    private (BaseState State, string? Damage) Recreate() => file.File switch
    {
        null => MayHaveBegun ? (BaseState.Unapplied, null) : Removed(),
        var there when IsBase(entry, there) => (BaseState.Unapplied, null),
        var there => entry.From is null && IsApplied(there) ? (BaseState.Applied, null) : Changed(),
    };

    private (BaseState State, string? Damage) Write() => file.File switch
    {
        null => Removed(),
        var there when IsApplied(there) => (BaseState.Applied, null),
        var there => IsBase(entry, there) || (MayBeOwn(there) && IsHalfWritten(there))
            ? (BaseState.Unapplied, null)
            : Changed(),
    };

    /// <summary>The hidden link to a moved file is durable before the commit begins, and ends as its name.</summary>
    private (BaseState State, string? Damage) Move()
    {
        RedoEntry? source = image.SourceOf(entry);
        using SafeFileHandle? there = root.Open(entry.Path)?.File;
        using SafeFileHandle? link = NewFiles.Find(root, image.Key, entry.Path);
        bool isNamed = MayHaveBegun && there is not null && (link is null || root.Names(entry.Path, link));
        if (source is null || (isNamed ? there : link) is not { } moved || !IsBase(source, moved))
        {
            return (BaseState.Damaged, $"'{entry.From}' was changed by another program before its move to "
                + $"'{entry.Path}' was complete.");
        }

        return isNamed ? (BaseState.Applied, null)
            : entry.Kind == RedoKind.Recreate ? Recreate()
            : there is null ? (BaseState.Unapplied, null)
            : (BaseState.Damaged, Appeared(entry));
    }

    private bool MayBeOwn(SafeFileHandle there) => MayHaveBegun && FileStat.Of(there).ModifiedNs < ownUntilNs;

    private bool IsApplied(SafeFileHandle there) => MayBeOwn(there) && FileStat.Of(there).Size == entry.Length
        && entry.Ranges.All(range => FilePieces.AreIn(there, range.Offset, range.Content.Span));

    private static bool IsBase(RedoEntry of, SafeFileHandle there) => FileStat.Of(there) is var stat
        && stat.Size == of.BaseSize && of.Stamp?.Fits(stat) != false && (of.BaseHash is []
        ? of.Ranges.All(range => range.Sectors.Sums.AsSpan().SequenceEqual(
            BaseSectors.Of(there, range.Offset, range.BaseLength, range.Length).Sums))
        : ContentHash.Of(there).AsSpan().SequenceEqual(of.BaseHash));

    private bool IsHalfWritten(SafeFileHandle there)
    {
        long size = FileStat.Of(there).Size;
        return BaseSectors.ExplainsSize(size, entry.BaseSize, entry.Length) && entry.Ranges.All(
            range => range.Sectors.Explain(
                there, range.Offset, Math.Clamp(size - range.Offset, 0, Math.Max(range.BaseLength, range.Length)),
                range.BaseLength, range.Content.Span));
    }

    private (BaseState State, string? Damage) Changed() => (
        BaseState.Damaged,
        $"'{entry.Path}' was changed by another program after its update was prepared; it was left as it is.");

    private (BaseState State, string? Damage) Removed() => (
        BaseState.Damaged, $"'{entry.Path}' was removed by another program after its update was prepared.");
}
