using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>How a file stands to the update that is to be applied to it.</summary>
internal enum BaseState
{
    /// <summary>It is the base, or the base half overwritten by us.</summary>
    Unapplied,

    /// <summary>It is what the update makes of it.</summary>
    Applied,

    /// <summary>It is something else: somebody changed it without taking a lock.</summary>
    Damaged,
}

/// <summary>
/// Compares a file with the base in its ready record, before anything is overwritten (SEM-20). Its content alone tells:
/// a folder that was copied, restored or moved holds the same files under other inodes.
/// </summary>
internal sealed class BaseCheck(RootFolder root, RedoEntry entry, LockedFile file, bool recovered)
{
    /// <summary>The state, and a sentence when it is damaged.</summary>
    internal (BaseState State, string? Damage) Run()
    {
        try
        {
            return entry.Kind switch
            {
                RedoKind.Create => Create(),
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
            return HasFresh(there.File) ? (BaseState.Applied, null) : (BaseState.Damaged, Appeared(entry));
        }
    }

    private (BaseState State, string? Damage) Delete()
    {
        if (file.File is null)
        {
            return (BaseState.Applied, null);
        }

        return entry.Base.IsContentOf(file.File) ? (BaseState.Unapplied, null) : Changed();
    }

    private (BaseState State, string? Damage) Write()
    {
        if (file.File is null)
        {
            return (
                BaseState.Damaged,
                $"'{entry.Path}' was removed by another program after its update was prepared; it was left as it is.");
        }

        if (HasFresh(file.File))
        {
            return (BaseState.Applied, null);
        }

        bool isBase = entry.Base.IsContentOf(file.File)
            || (recovered && entry.Sectors.Explain(file.File, entry.Base.Size, entry.Content.Span));
        return isBase ? (BaseState.Unapplied, null) : Changed();
    }

    private bool HasFresh(SafeFileHandle there)
    {
        using FilePieces pieces = new(there);
        if (pieces.Size != entry.Length)
        {
            return false;
        }

        ReadOnlySpan<byte> fresh = entry.Content.Span;
        ReadOnlySpan<byte> piece = pieces.Next();
        while (!piece.IsEmpty && piece.SequenceEqual(fresh[..piece.Length]))
        {
            fresh = fresh[piece.Length..];
            piece = pieces.Next();
        }

        return fresh.IsEmpty;
    }

    private (BaseState State, string? Damage) Changed() => (
        BaseState.Damaged,
        $"'{entry.Path}' was changed by a program that takes no lock after its update was prepared; it was left as it "
        + "is.");
}
