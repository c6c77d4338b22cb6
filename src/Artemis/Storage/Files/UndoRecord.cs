using System.Globalization;

namespace Ccr.Artemis;

/// <summary>
/// What an <see cref="UndoRecord"/> says was there before the change. The jacket writes these names into file names, so
/// they must not change.
/// </summary>
internal enum UndoKind
{
    /// <summary>No name led anywhere.</summary>
    Nothing,

    /// <summary>A directory had the name, and was removed; the value is its rights.</summary>
    Folder,

    /// <summary>A directory had the name, and was given another.</summary>
    Moved,

    /// <summary>A directory had the name, and changed places with another directory.</summary>
    Exchanged,

    /// <summary>A file had the name; the value is its rights.</summary>
    Name,

    /// <summary>The file had so many bytes, and was only gone on with since.</summary>
    Length,

    /// <summary>The file held what was copied.</summary>
    Content,

    /// <summary>
    /// It had other permissions, times or extended attributes, or another owner; the value is its mode. With 0, the
    /// record only names the file for the backup.
    /// </summary>
    Metadata,
}

/// <summary>
/// One record of the <see cref="UndoLog"/>, written by the jacket (src/Artemis/jacket/before). It is a symbolic link
/// "TIME-KIND-INODE-BORN-VALUE" to the changed path, with "TIME-kept" beside it if content was saved.
/// </summary>
/// <param name="AtNs">CLOCK_MONOTONIC of the program.</param>
/// <param name="Kind">What was there.</param>
/// <param name="Id">Which file or directory it was.</param>
/// <param name="Value">Rights or bytes.</param>
/// <param name="Path">The name.</param>
/// <param name="Link">The note itself.</param>
internal sealed record UndoRecord(long AtNs, UndoKind Kind, FileId Id, long Value, string Path, string Link)
{
    internal const string KeptEnding = "-kept";

    /// <summary>Where what was kept is, if anything was.</summary>
    internal string Kept => System.IO.Path.Combine(System.IO.Path.GetDirectoryName(Link)!, AtNs + KeptEnding);

    /// <summary>The name that a directory was given.</summary>
    internal string Given => NamedFiles.LinkTarget(Kept)
        ?? throw new IOException("Its new location is unknown.");

    /// <summary>The same of another file or directory: what was made anew has another identity.</summary>
    internal UndoRecord Of(FileId id)
    {
        string link = System.IO.Path.Combine(
            System.IO.Path.GetDirectoryName(Link)!,
            string.Create(
                CultureInfo.InvariantCulture,
                $"{AtNs}-{Kind.ToString().ToLowerInvariant()}-{id.Inode}-{id.BornNs}-{Value}"));
        return this with { Id = id, Link = link };
    }

    /// <summary>Null: it is no note.</summary>
    internal static UndoRecord? Read(string link)
    {
        string[] words = System.IO.Path.GetFileName(link).Split('-');
        return words.Length == 5
            && long.TryParse(words[0], NumberStyles.None, CultureInfo.InvariantCulture, out long atNs)
            && Enum.TryParse(words[1], ignoreCase: true, out UndoKind kind)
            && ulong.TryParse(words[2], NumberStyles.None, CultureInfo.InvariantCulture, out ulong inode)
            && long.TryParse(words[3], NumberStyles.None, CultureInfo.InvariantCulture, out long bornNs)
            && long.TryParse(words[4], NumberStyles.None, CultureInfo.InvariantCulture, out long value)
            && NamedFiles.LinkTarget(link) is { } path
                ? new UndoRecord(atNs, kind, new FileId(inode, bornNs), value, path, link)
                : null;
    }
}
