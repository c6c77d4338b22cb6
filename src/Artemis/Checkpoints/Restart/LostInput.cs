using Ccr.Protocol;

namespace Ccr.Artemis;

/// <summary>
/// Finds input that a restart cannot give to the program again: a pipe, socket or FIFO that is written from outside the
/// group, has carried data, and had not ended at the checkpoint (jacket/save/inputs.h).
/// </summary>
internal static class LostInput
{
    private const string Remedy = "Run the program with its input in a file, or with the producer in the group.";
    private const int FifoSlots = 64; // jacket/before/fifo_writes.c

    /// <summary>The input that a restart from this checkpoint would lose.</summary>
    internal static IEnumerable<StatusProblem> Find(byte[] head, GroupFolder folder, UncoveredPaths uncovered)
    {
        SavedDescriptor[] all = [.. ProcessResources.AllOf(head).SelectMany(process => process.Descriptors)];
        HashSet<FileKey> fed = [.. all.Where(one => one.FeedsPipe).Select(one => one.Stamp.Key)];
        return
            from same in all.Where(one => one.InheritedInput is not null || one.FifoPath is not null)
                .GroupBy(one => one.Stamp.Key)
            let input = same.ToArray()
            let isInherited = input.Any(one => one.InheritedInput is not null)
            let isUnknown = input.All(one => one.Input is null) // the jacket of 0.6.0 or earlier does not tell
            where isInherited || !uncovered.IsIgnored(input[0].FifoPath!)
            where fed.Contains(same.Key) ? IsWrittenFromOutside(input, head, folder)
                : isUnknown ? isInherited || !input.All(one => one.AwaitsWriter)
                : isInherited ? IsInheritedLost(input, folder)
                : IsFifoLost(input)
            select new StatusProblem(
                StatusProblem.LostInput,
                $"A restart loses input: {NameOf(input)} {(isUnknown ? "may have" : "has")} carried data from outside "
                + $"the group, which cannot be repeated. {Remedy}");
    }

    /// <summary>
    /// For a FIFO that the group has open for writing too: its time has changed since the checkpoint, and the group
    /// has not written. A restart itself changes that time when it puts unread data back.
    /// </summary>
    private static bool IsWrittenFromOutside(SavedDescriptor[] input, byte[] head, GroupFolder folder)
    {
        FileStamp saved = input[0].Stamp;
        ulong slot = saved.Key.Inode % FifoSlots;
        return input[0].FifoPath is { } path && !input.Any(one => one.HasContent)
            && FileState.Behind(path) is { } now && now.Key == saved.Key && now.WrittenNs != saved.WrittenNs
            && Record("feeds") is not null && Record($"feeds-{slot}") is null
            && (Record($"fed-{slot}")?.WrittenNs ?? 0) < (long)new SlabView(head).Head.MonotonicNs;

        FileState? Record(string name) => FileState.Under(Path.Combine(folder.Connections, name));
    }

    private static string NameOf(SavedDescriptor[] input) => input.Min(one => one.InheritedInput) switch
    {
        null => $"the FIFO {Printable.Of(input[0].FifoPath!)}",
        0 => "the program's standard input",
        var number => $"the program's descriptor {number}",
    };

    private static InputStates StateOf(SavedDescriptor[] input) =>
        input.Aggregate(InputStates.None, (all, one) => all | one.Input.GetValueOrDefault());

    /// <summary>The launcher's record also covers data that came after the checkpoint (launcher/inputs.c).</summary>
    private static bool IsInheritedLost(SavedDescriptor[] input, GroupFolder folder) =>
        StateOf(input) is var state && state.HasFlag(InputStates.Closed)
            ? state.HasFlag(InputStates.Unread) && !input.Any(one => one.HasContent)
            : state != InputStates.None
                || FileState.Under($"{folder.Connections}/carried-{input[0].Stamp.Key.Inode:x}") is not null;

    /// <summary>A write sets a FIFO's modification time. Its unread data is in the checkpoint.</summary>
    private static bool IsFifoLost(SavedDescriptor[] input)
    {
        FileState? here = FileState.Behind(input[0].FifoPath!) is { } now && now.Key == input[0].Stamp.Key ? now : null;
        bool hadWriter = !StateOf(input).HasFlag(InputStates.Closed) && !input.All(one => one.AwaitsWriter);
        bool isUnused = here is { } fifo && fifo.WrittenNs == fifo.Id.BornNs && StateOf(input) == InputStates.None;
        return (hadWriter && !isUnused) || (here is not null && here.Value.WrittenNs != input[0].Stamp.WrittenNs);
    }
}
