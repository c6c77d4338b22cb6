using System.Globalization;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <content>
/// The backup of a group on several nodes keeps each part in a directory of its own, a part directory, inside the
/// group's. After a failover the parts run from there.
/// </content>
public sealed partial class GroupFolder
{
    private const int PartDigits = 6;

    private GroupFolder(GroupFolder group, PartName part)
    {
        (Name, _directory, Part) = (group.Name, group._directory, part);
        Root = Path.Combine(group.PartsRoot, part.ToString());
    }

    /// <summary>
    /// The ID of any process of the group on this machine, including those of adopted parts, or null.
    /// </summary>
    internal int? AnyMember => Member ?? PartFolders.Select(one => one.Member).FirstOrDefault(pid => pid is not null);

    /// <summary>Whose part directory this is; null: it is the group's own directory.</summary>
    internal PartName? Part { get; }

    /// <summary>The group's own directory, also for a part directory.</summary>
    internal string GroupRoot => Path.Combine(_directory, "groups", Name);

    internal GroupFolder[] PartFolders => Directory.Exists(PartsRoot)
        ? [.. Directory.EnumerateDirectories(PartsRoot).Order().Select(path => PartOf(Path.GetFileName(path)))
            .OfType<PartName>().Select(part => new GroupFolder(this, part))]
        : [];

    private string PartsRoot => In("parts");

    /// <summary>Reads what <see cref="PartName.ToString"/> wrote; null: it is something else.</summary>
    internal static PartName? PartOf(ReadOnlySpan<char> text) =>
        text.Length == PartDigits
        && int.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out int both)
            ? new PartName(both >> 16, both & PartName.TagMax)
            : null;

    /// <exception cref="IOException">Its path would be too long for the sockets in it.</exception>
    internal GroupFolder PartFolderOf(PartName part)
    {
        GroupFolder partFolder = new(this, part);
        return TooLong(partFolder.NetworkSocket) is { } why ? throw new IOException(why) : partFolder;
    }
}
