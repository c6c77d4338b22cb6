using System.Globalization;

namespace Ccr.Artemis.Storage.Files;

/// <summary>
/// Applies an undo record of a file's permissions, owner, times or extended attribute (jacket/before/keep_metadata.c).
/// </summary>
internal static class MetadataUndo
{
    private const int NoSuchAttribute = 61; // ENODATA
    private const uint Unchanged = uint.MaxValue, Unmapped = 65534;

    /// <exception cref="IOException">The old value cannot be set.</exception>
    internal static void Apply(UndoRecord record, string path, FileState file)
    {
        switch (NamedFiles.LinkTarget(record.Kept)?.Split(' ', 2))
        {
            case ["times", var numbers]:
                SetTimes(path, file, Numbers(numbers));
                return;
            case ["owner", var numbers]:
                SetOwner(path, file.Owner, Numbers(numbers));
                break;
            case ["absent", var name]:
                Require(Libc.lremovexattr(path, name) == 0 || Libc.LastError == NoSuchAttribute, "extended attribute");
                break;
            case null when FileState.Under(record.Kept) is not null:
                SetAttribute(path, File.ReadAllBytes(record.Kept));
                break;
        }

        // A new owner or ACL changes the permissions too.
        int rights = (int)record.Value & ~FileState.KindBits;
        if (file.Kind != FileState.Link && FileState.Under(path)?.Rights != rights)
        {
            Require(Libc.chmod(path, (uint)rights) == 0, "permissions");
        }
    }

    private static long[] Numbers(string text) =>
        [.. text.Split(' ').Select(word => unchecked((long)ulong.Parse(word, CultureInfo.InvariantCulture)))];

    /// <summary>Only its owner may set the times of a directory, which other programs change all the time.</summary>
    private static void SetTimes(string path, FileState file, long[] old)
    {
        FileTimes times = new() { UsedSeconds = old[0], UsedNs = old[1], ChangedSeconds = old[2], ChangedNs = old[3] };
        Require(Libc.utimensat(Libc.AtFdCwd, path, ref times, Libc.AtNoFollow) == 0 || file.IsFolder, "times");
    }

    /// <summary>An ordinary user's program sees no group but its own, and can only give a file to that.</summary>
    private static void SetOwner(string path, FileOwners.Owner now, long[] old)
    {
        (uint user, uint group) = ((uint)old[0], (uint)old[1]);
        if (!Environment.IsPrivilegedProcess)
        {
            (user, group) = (now.User, group == Unmapped && now.Group != Libc.getegid() ? now.Group : group);
        }

        if (now != new FileOwners.Owner(user, group))
        {
            Require(Libc.lchown(path, user == now.User ? Unchanged : user, group) == 0, "owner");
        }
    }

    private static void SetAttribute(string path, byte[] kept)
    {
        int end = Array.IndexOf(kept, (byte)0);
        byte[] value = kept[(end + 1)..];
        Require(
            Libc.lsetxattr(path, FileNames.Read(kept.AsSpan(0, end)), value, value.Length, 0) == 0,
            "extended attribute");
    }

    private static void Require(bool isDone, string what)
    {
        if (!isDone)
        {
            throw Libc.Error($"Its {what} could not be set", Libc.LastError);
        }
    }
}
