using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// Ends the wait between two tries of recovery: of one action, or of all. It asks for nothing that would not come by
/// itself, later.
/// </summary>
internal sealed record RecoverNow(long Reference, AtomicActionId? Action) : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 52;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        writer.WriteOptionalAction(C1, Action);
    }

    internal static RecoverNow Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), reader.ReadOptionalAction(C1));
}
