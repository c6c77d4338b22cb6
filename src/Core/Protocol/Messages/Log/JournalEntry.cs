using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>A record of a Server's journal. It is live until the next record with its key.</summary>
/// <param name="Key">What the record is about.</param>
/// <param name="Value">Bytes in the Server's own format. A record without them only ends the former one.</param>
internal sealed record JournalEntry(string Key, ReadOnlyMemory<byte> Value) : LogContent
{
    private protected override int Alternative => 10;

    /// <inheritdoc/>
    public bool Equals(JournalEntry? other) => Key == other?.Key && Value.Span.SequenceEqual(other.Value.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => Value.Length;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteText(C0, Key);
        writer.WriteOctets(C1, Value.Span);
    }

    internal static JournalEntry Read(ref BerReader reader) =>
        new(reader.ReadText(C0), reader.ReadOctets(C1).ToArray());
}
