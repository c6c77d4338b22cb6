namespace Ccr.Artemis;

/// <summary>Takes a cut apart again: each of its processes gets a plan as if it were alone.</summary>
internal static class GroupPlans
{
    /// <param name="folder">The group.</param>
    /// <param name="head">Of the cut.</param>
    /// <param name="pages">Its pages, by ascending address.</param>
    /// <param name="segments">Where the pages are.</param>
    /// <param name="files">Where the cut's captures are opened now, by 1 + their index.</param>
    /// <param name="library">What the processes wore.</param>
    internal static List<MemberHead> Write(
        GroupFolder folder, byte[] head, ReadOnlySpan<PageEntry> pages, SegmentStore segments,
        IReadOnlyDictionary<int, string> files, WornLibrary? library)
    {
        FileKey[] keys = KeysOf(head);
        Dictionary<FileKey, string> paths = files.ToDictionary(file => keys[file.Key - 1], file => file.Value);
        Array.ForEach(Directory.CreateDirectory(folder.Plans).GetFiles(), old => old.Delete());
        List<MemberHead> members = GroupHead.Read(new SlabView(head));
        int next = 0;
        foreach (MemberHead member in members)
        {
            List<PageEntry> own = [];
            for (; next < pages.Length && pages[next].Address - member.Base < MemberHead.SlotOctets; next++)
            {
                own.Add(new PageEntry(pages[next].Address - member.Base, pages[next].Hash, pages[next].Place));
            }

            Dictionary<int, string> opened = KeysOf(member.Head).Index().Where(one => paths.ContainsKey(one.Item))
                .ToDictionary(one => one.Index + 1, one => paths[one.Item]);
            PlanWriter.Write(
                folder.PlanOf(member.InnerPid), member.Head, [.. own], segments, folder.Segments, opened, library);
        }

        return members;
    }

    private static FileKey[] KeysOf(byte[] head) =>
        Array.ConvertAll(new SlabView(head).Captures.ToArray(), capture => new FileKey(capture.Device, capture.Inode));
}
