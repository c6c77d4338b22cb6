using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Redo;

/// <summary>What an update does to its file.</summary>
internal enum RedoKind : byte
{
    /// <summary>Writes a file that exists, in place.</summary>
    Write = 1,

    /// <summary>Makes a file that does not exist.</summary>
    Create = 2,

    /// <summary>Removes a file.</summary>
    Delete = 3,

    /// <summary>Removes a file, and gives its name to another one. One of the two is moved.</summary>
    Recreate = 4,
}

/// <summary>A part of a file that a commit writes.</summary>
/// <param name="Offset">Where it begins, at the start of a sector.</param>
/// <param name="Length">Octets of the new content.</param>
/// <param name="BaseLength">Octets of the base that are checked: all that it overwrites, and some it cuts off.</param>
/// <param name="Sectors">What those were.</param>
/// <param name="Content">The new content; empty while the image lies on the disk alone.</param>
internal sealed record RedoRange(
    long Offset, int Length, int BaseLength, BaseSectors Sectors, ReadOnlyMemory<byte> Content)
{
    /// <summary>The checksum of the content in a stored image: CRC-32C, or SHA-256 in format 1.</summary>
    internal byte[] Checksum { get; init; } = [];
}

/// <summary>The update of one file, complete: it can be done again and again.</summary>
/// <param name="Path">The file.</param>
/// <param name="Kind">What is done.</param>
/// <param name="BaseSize">The file's size before.</param>
/// <param name="Length">Its size afterwards.</param>
/// <param name="Ranges">What changes, in order. A replacement, a creation and a deletion have one range.</param>
internal sealed record RedoEntry(
    FilePath Path, RedoKind Kind, long BaseSize, long Length, IReadOnlyList<RedoRange> Ranges)
{
    /// <summary>The path whose base is moved here. That path has an entry too.</summary>
    internal FilePath? From { get; init; }

    /// <summary>Stands for the part of a large base that is cut off, and has no checksums.</summary>
    internal BaseStamp? Stamp { get; init; }

    /// <summary>True if a hidden file gets the name.</summary>
    internal bool IsNew => Kind is RedoKind.Create or RedoKind.Recreate;

    /// <summary>The SHA-256 of the whole base. Only format 1 has it, where a deletion has no other checksums.</summary>
    internal byte[] BaseHash { get; init; } = [];
}

/// <summary>When a file was last written. A copy has another inode, and only its content can be checked.</summary>
internal sealed record BaseStamp(ulong Inode, long BornNs, long ModifiedNs)
{
    internal bool Fits(FileStat now) => now.Inode != Inode || now.BornNs != BornNs || now.ModifiedNs == ModifiedNs;
}

/// <summary>A branch, by its action and its own name.</summary>
internal readonly record struct BranchKey(AtomicActionId Action, BranchId Branch)
{
    /// <inheritdoc/>
    public override string ToString() => $"branch {Branch} of transaction {Action}";
}

/// <summary>
/// The ready record of a branch: all its updates, and the manager that it promises them to (SEM-3). Once it is
/// forced, the branch can be committed whatever happens.
/// </summary>
/// <param name="Key">The branch.</param>
/// <param name="Promised">The manager to which Ready is said.</param>
/// <param name="Decided">Committed in one phase: the image is the decision, too (SEM-5).</param>
/// <param name="Entries">The updates.</param>
internal sealed record RedoImage(
    BranchKey Key, ManagerIdentity Promised, bool Decided, IReadOnlyList<RedoEntry> Entries)
{
    /// <summary>Folders that the branch made for new files, the outer ones first: a rollback removes them.</summary>
    internal IReadOnlyList<string> Folders { get; init; } = [];

    /// <summary>The format in which it was stored.</summary>
    internal int Format { get; init; } = RedoCodec.Format;

    /// <summary>True for the record of an image that has a file of its own.</summary>
    internal bool IsPointer => Entries.Count == 0;

    internal bool HasMoves => Entries.Any(entry => entry.From is not null);

    /// <summary>The entry whose base is moved to this one's path, or null.</summary>
    internal RedoEntry? SourceOf(RedoEntry entry) =>
        entry.From is { } from ? Entries.FirstOrDefault(one => one.Path.Text == from.Text) : null;
}

/// <summary>How a branch ended, kept until the manager forgets it: a one-phase decision, or damage.</summary>
/// <param name="Key">The branch.</param>
/// <param name="Promised">Its manager.</param>
/// <param name="OnePhase">True for an outcome that this Server alone decided.</param>
/// <param name="Outcome">Committed, mix or hazard.</param>
/// <param name="Text">What is damaged, for people.</param>
internal sealed record KeptOutcome(
    BranchKey Key, ManagerIdentity Promised, bool OnePhase, DoneOutcome Outcome, string Text)
{
    /// <summary>Ends each text about an image that was kept.</summary>
    internal const string Remedy = "'ccrctl node kept' shows the changes that may be missing.";

    private const int TextCharsMax = 1_000;

    /// <summary>Short enough for the room that the journal has taken for its record.</summary>
    internal string Text { get; } = Text.Length <= TextCharsMax ? Text : $"{Text[..(TextCharsMax - 100)]} ... {Remedy}";
}
