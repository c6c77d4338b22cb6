using Ccr.AtomicActionLog.Storage;
using Ccr.Core.Protocol.Messages.Profile;

namespace Ccr.FileServer.Records;

/// <summary>The latest starts of a journal, each with its last record. A copy lacks all that came after it.</summary>
/// <param name="Ends">The newest first.</param>
internal sealed record JournalStarts(IReadOnlyList<JournalPosition> Ends)
{
    private const int StartsMax = 256;

    /// <summary>Reads the starts up to one, whose last record is given. A damaged slot costs two starts.</summary>
    internal static JournalStarts Read(StartsFile file, uint lastEpoch, long lastRecord)
    {
        List<JournalPosition> ends = [];
        long? end = lastRecord;
        for (uint epoch = lastEpoch; epoch >= 1 && lastEpoch - epoch < StartsMax; epoch--)
        {
            KeptStart? start = file.Read(epoch);
            if (start is { } known && end is { } last)
            {
                ends.Add(new JournalPosition(NameOf(known.Mark), last));
            }

            end = start?.Before;
        }

        return new JournalStarts(ends);
    }

    /// <summary>A start's mark, as a number that is not negative.</summary>
    internal static long NameOf(ulong mark) => (long)(mark >> 1);

    /// <summary>How many records up to a position the journal lacks. <see cref="int.MaxValue"/>: its start.</summary>
    internal long Lacks(JournalPosition position) => Ends.FirstOrDefault(end => end.Start == position.Start) is { } own
        ? Math.Max(0, position.Record - own.Record)
        : int.MaxValue;
}
