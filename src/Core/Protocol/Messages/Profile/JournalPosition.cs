using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Core.Protocol.Messages.Profile;

/// <summary>A place in a Server's journal, by which it tells an ended branch from a lost one (SEM-24).</summary>
/// <param name="Start">Drawn at random at each start of the Server, so that no copy of the journal has it.</param>
/// <param name="Record">A record of that start.</param>
internal sealed record JournalPosition(long Start, long Record) : IBerValue
{
    private const int Format = 1;

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteInteger(C0, Format);
        writer.WriteInteger(C1, Start);
        writer.WriteInteger(C2, Record);
        writer.End(mark);
    }

    internal static JournalPosition Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        inner.ReadInt32(C0, Format, Format);
        JournalPosition value = new(inner.ReadNatural(C1), inner.ReadNatural(C2));
        inner.End();
        return value;
    }

    internal static JournalPosition? ReadOptional(ref BerReader reader, int tag) =>
        reader.NextIs(tag) ? Read(ref reader, tag) : null;
}
