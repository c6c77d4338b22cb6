using Ccr.Artemis.Storage;
using Ccr.Protocol;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// Finds input that a restart cannot give to the program again: a pipe, socket or FIFO that is written from outside the
/// group, has carried data, and had not ended at the checkpoint (jacket/save/inputs.h).
/// </summary>
internal static class LostInput
{
    /// <summary>For a jacket of release 0.6.0 or earlier, which does not tell whether the input was used.</summary>
    internal const string Note =
        "The program has inherited a pipe or a socket, as its standard input or as another descriptor. That input "
        + "cannot be repeated after a restart. Read it from a file, or run its producer in the group.";

    private const string Remedy = "Run the program with its input in a file, or with the producer in the group.";

    /// <summary>The input that a restart from this checkpoint would lose.</summary>
    internal static IEnumerable<StatusProblem> Find(byte[] head, GroupFolder folder, UncoveredPaths uncovered) =>
        from input in InputsOf(head)
        where input.Any(one => one.InheritedInput is not null)
            ? IsInheritedLost(input, folder)
            : IsFifoLost(input) && !uncovered.IsIgnored(input[0].FifoPath!)
        select new StatusProblem(
            StatusProblem.LostInput,
            $"A restart loses input: {NameOf(input)} has carried data from outside the group, which cannot be "
            + $"repeated. {Remedy}");

    /// <summary>Names the input of an earlier jacket, of which it is not known whether it is lost.</summary>
    internal static void Warn(byte[] head, ILogger notices)
    {
        foreach (SavedDescriptor[] input in InputsOf(head).Where(all => all.All(one => one.Input is null)
            && all.Any(one => one.InheritedInput is not null || !one.AwaitsWriter)))
        {
            notices.Tell(
                $"Warning: {NameOf(input)} was a pipe or a socket from outside the group. That input cannot be "
                + $"repeated, so the program's result may be wrong. {Remedy}");
        }
    }

    /// <summary>The descriptors of each input.</summary>
    private static IEnumerable<SavedDescriptor[]> InputsOf(byte[] head)
    {
        SavedDescriptor[] all = [.. ProcessResources.AllOf(head).SelectMany(process => process.Descriptors)];
        HashSet<FileKey> fed = [.. all.Where(one => one.FeedsPipe).Select(one => one.Stamp.Key)];
        return all.Where(one => one.InheritedInput is not null || one.FifoPath is not null)
            .GroupBy(one => one.Stamp.Key).Where(same => !fed.Contains(same.Key)).Select(same => same.ToArray());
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
        return input[0].Input is not null
            && ((hadWriter && !isUnused) || (here is not null && here.Value.WrittenNs != input[0].Stamp.WrittenNs));
    }
}
