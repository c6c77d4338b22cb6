using Ccr.Core.Protocol.Messages.Profile;

namespace Ccr.FileServer.Records;

/// <summary>
/// What a journal knows of the damaged one that it has replaced: which of that one's branches have ended (SEM-24).
/// </summary>
/// <param name="HasLost">False if the damaged journal had been closed without a live record.</param>
/// <param name="Starts">The starts of the damaged journal.</param>
/// <param name="Holes">Its lost records, as ranges with both ends.</param>
/// <param name="Doubted">The digests of whole images whose end may have been lost.</param>
internal sealed record SalvageRecord(
    bool HasLost, JournalStarts Starts, IReadOnlyList<(long First, long Last)> Holes, IReadOnlyList<string> Doubted)
{
    /// <summary>Its key in the journal. All other keys are digests.</summary>
    internal const string Key = "salvage";

    private const long Magic = 0x31_56_4C_41_53_52_43_43; // CCRSALV1
    private const int ItemsMax = 1_000;

    /// <summary>Records are lost, and no branch is known to have ended.</summary>
    internal static SalvageRecord OfUnknownLoss => new(true, new JournalStarts([]), [], []);

    /// <summary>Null if the value is empty. Another format proves nothing.</summary>
    internal static SalvageRecord? Read(ReadOnlyMemory<byte> value)
    {
        using BinaryReader reader = new(new MemoryStream(value.ToArray()));
        return value.IsEmpty ? null : reader.ReadInt64() != Magic ? OfUnknownLoss : new SalvageRecord(
            reader.ReadBoolean(),
            new JournalStarts(List(() => new JournalPosition(reader.ReadInt64(), reader.ReadInt64()))),
            List(() => (reader.ReadInt64(), reader.ReadInt64())),
            List(reader.ReadString));

        T[] List<T>(Func<T> item) => [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => item())];
    }

    /// <summary>True if a branch that the salvage has not carried over had ended.</summary>
    internal bool ProvesEnd(string digest, JournalPosition prepared) => Starts.Lacks(prepared) == 0
        && !Holes.Any(hole => hole.First <= prepared.Record && prepared.Record <= hole.Last)
        && !Doubted.Contains(digest);

    internal byte[] ToBytes()
    {
        if (Holes.Count + Doubted.Count > ItemsMax)
        {
            return OfUnknownLoss.ToBytes();
        }

        using MemoryStream octets = new();
        using BinaryWriter writer = new(octets);
        writer.Write(Magic);
        writer.Write(HasLost);
        Pairs([.. Starts.Ends.Select(end => (end.Start, end.Record))]);
        Pairs(Holes);
        writer.Write(Doubted.Count);
        Doubted.ToList().ForEach(writer.Write);
        return octets.ToArray();

        void Pairs(IReadOnlyList<(long, long)> pairs)
        {
            writer.Write(pairs.Count);
            foreach ((long first, long second) in pairs)
            {
                writer.Write(first);
                writer.Write(second);
            }
        }
    }
}
