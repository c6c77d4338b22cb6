using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Locks;

/// <summary>
/// A file that somebody has locked or waits for. One open file serves all our actions: the operating system sees one
/// holder, the strongest mode of ours. Only the table changes it, under its gate.
/// </summary>
internal sealed class LockedFile(FilePath path)
{
    /// <summary>Its path below the root.</summary>
    internal FilePath Path { get; } = path;

    /// <summary>The open and locked file; null while nobody of ours holds it, or where it does not exist.</summary>
    internal SafeFileHandle? File { get; set; }

    /// <summary>The file that the path named at the last try to lock it. Null if there was none.</summary>
    internal FileStat? Stat { get; set; }

    /// <summary>Its exclusive holder creates it, and has claimed the name against directories.</summary>
    internal bool IsNew { get; set; }

    /// <summary>False where this user may only read the file.</summary>
    internal bool Writable { get; set; }

    /// <summary>Put here by another program after our lock, and not locked by us so far.</summary>
    internal bool IsForeign { get; set; }

    /// <summary>Our actions that hold it. One exclusive holder is the only one.</summary>
    internal Dictionary<LockOwner, LockMode> Holders { get; } = [];

    /// <summary>How its holders hold it, while there are any.</summary>
    internal LockMode HeldAs { get; set; }

    /// <summary>Those that wait, in the order in which they are served.</summary>
    internal LinkedList<LockWaiter> Queue { get; } = new();

    /// <summary>Tries again while another process holds the file.</summary>
    internal ITimer? Poll { get; set; }

    /// <summary>Until the next try.</summary>
    internal TimeSpan PollDelay { get; set; }

    /// <summary>True if the other entry is locked, and is a second name of this file.</summary>
    internal bool IsLinkOf(LockedFile other) => other != this && other.File is not null
        && Stat is { } mine && other.Stat is { } its && mine.Inode == its.Inode && mine.Device == its.Device
        && (mine.Links > 1 || its.Links > 1);

    /// <summary>Who is in the way, for people.</summary>
    internal string HeldBy(LockOwner asker)
    {
        List<LockOwner> others = [.. Holders.Keys.Where(holder => holder != asker)];
        return others.Count switch
        {
            0 => Queue.First is { } first && first.Value.Owner != asker
                ? $"another process ({first.Value.Owner} waits for it, too)"
                : "another process",
            <= 3 => string.Join(", ", others),
            _ => $"{others[0]} and {others.Count - 1} other transactions",
        };
    }
}

/// <summary>One request that waits for a file.</summary>
internal sealed class LockWaiter(LockOwner owner, LockedFile file, LockMode mode, bool upgrade, bool bounded)
{
    internal LockOwner Owner { get; } = owner;

    internal LockedFile File { get; } = file;

    internal LockMode Mode { get; } = mode;

    /// <summary>The owner holds it shared, and wants it exclusive.</summary>
    internal bool Upgrade { get; } = upgrade;

    /// <summary>It takes no lock, and waits only until the name of a new file is free.</summary>
    internal bool IsForName { get; init; }

    /// <summary>Where it stands in the file's queue; null before and after.</summary>
    internal LinkedListNode<LockWaiter>? Place { get; set; }

    /// <summary>False: it waits until it is served (recovery).</summary>
    internal bool Bounded { get; } = bounded;

    /// <summary>Ends the wait; null for one without an end (recovery).</summary>
    internal ITimer? Limit { get; set; }

    /// <summary>How long it may wait.</summary>
    internal TimeSpan LimitLength { get; set; }

    internal TaskCompletionSource<LockedFile> Done { get; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
}
