namespace Ccr.Artemis;

/// <summary>Writes the plans of a restart or a trial restore, one for each process.</summary>
/// <param name="folder">The group.</param>
/// <param name="segments">Where the pages are.</param>
/// <param name="editor">Knows where the files are that the program does not write.</param>
/// <param name="library">What the processes had loaded.</param>
/// <param name="migration">Adapts each process to this CPU.</param>
/// <param name="root">The root directory of the processes, if that is not this one's.</param>
internal sealed class GroupPlans(
    GroupFolder folder, SegmentStore segments, HeadEditor editor, PinnedJacket? library, CpuMigration migration,
    string root = "")
{
    private readonly OldJacketRandom _random = new(root);

    /// <summary>Returns the headers of several processes, or none for a single process.</summary>
    /// <param name="head">The checkpoint's header.</param>
    /// <param name="pages">Its pages, by ascending address.</param>
    /// <param name="files">Where the captured files are opened now, by 1 + their index.</param>
    internal List<MemberHead> Write(byte[] head, ReadOnlySpan<PageEntry> pages, IReadOnlyDictionary<int, string> files)
    {
        if (!new SlabView(head).IsGroup)
        {
            LaunchRecord.Rewrite(root + folder.LaunchRecord, new SlabView(head)[Section.Start]);
            WritePlan(folder.Plan, new MemberHead(0, MemberHead.FirstSlot, head), pages, files);
            return [];
        }

        FileKey[] keys = KeysOf(head);
        Dictionary<FileKey, string> paths = files.ToDictionary(file => keys[file.Key - 1], file => file.Value);
        Array.ForEach(Directory.CreateDirectory(root + folder.Plans).GetFiles(), old => old.Delete());
        List<MemberHead> members = GroupHead.Read(new SlabView(head));
        int next = 0;
        foreach (MemberHead member in members)
        {
            List<PageEntry> own = [];
            for (; next < pages.Length && pages[next].Address - member.Base < MemberHead.SlotBytes; next++)
            {
                own.Add(new PageEntry(pages[next].Address - member.Base, pages[next].Hash, pages[next].Place));
            }

            Dictionary<int, string> opened = KeysOf(member.Head).Index().Where(one => paths.ContainsKey(one.Item))
                .ToDictionary(one => one.Index + 1, one => paths[one.Item]);
            WritePlan(folder.PlanOf(member.InnerPid), member, [.. own], opened);
        }

        return members;
    }

    private void WritePlan(
        string path, MemberHead member, ReadOnlySpan<PageEntry> pages, IReadOnlyDictionary<int, string> files)
    {
        byte[] head = _random.Edit(editor.Edit(member.Head));
        MemoryEdits edits = migration.Adapt(new SlabView(head), member.Base, root);
        PlanWriter.Write(root, path, head, pages, edits, segments, folder.Segments, files, library);
    }

    private static FileKey[] KeysOf(byte[] head) =>
        Array.ConvertAll(new SlabView(head).Captures.ToArray(), capture => new FileKey(capture.Device, capture.Inode));
}
