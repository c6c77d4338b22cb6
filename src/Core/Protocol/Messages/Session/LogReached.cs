using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// The manager's log is forced up to this record. A Server that asked for it (<see cref="Hello.Follows"/>) hears it
/// before any order that relies on the record, and would know an old copy of the log by it.
/// </summary>
internal sealed record LogReached(long Position) : SessionMessage
{
    private protected override int Alternative => 53;

    private protected override void WriteFields(BerWriter writer) => writer.WriteInteger(C0, Position);

    internal static LogReached Read(ref BerReader reader) => new(reader.ReadNatural(C0));
}
