using System.Globalization;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <content>
/// The backup of a group on several nodes keeps each part in a folder of its own, a lodging, inside the group's. After
/// a take-over the parts run from there.
/// </content>
public sealed partial class GroupFolder
{
    private const int PartDigits = 6;

    private GroupFolder(GroupFolder group, PartName part)
    {
        (Name, _directory, Part) = (group.Name, group._directory, part);
        Root = Path.Combine(group.PartsRoot, part.ToString());
    }

    /// <summary>A process of the group on this machine, be it of a part that it has taken over; or null.</summary>
    public int? AnyMember => Member ?? Lodgings.Select(one => one.Member).FirstOrDefault(pid => pid is not null);

    /// <summary>Whose lodging this is; null: it is the group's own folder.</summary>
    internal PartName? Part { get; }

    /// <summary>The group's own folder, also for a lodging.</summary>
    internal string GroupRoot => Path.Combine(_directory, "groups", Name);

    internal GroupFolder[] Lodgings => Directory.Exists(PartsRoot)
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
    internal GroupFolder LodgingOf(PartName part)
    {
        GroupFolder lodging = new(this, part);
        return TooLong(lodging.NetworkSocket) is { } why ? throw new IOException(why) : lodging;
    }
}
