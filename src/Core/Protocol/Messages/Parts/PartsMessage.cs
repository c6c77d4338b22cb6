using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>What the checkpoint servers of one group on several nodes say to each other (CCR-Parts).</summary>
internal closed record PartsMessage : IBerMessage
{
    /// <summary>The number of the alternative of the CHOICE that this is.</summary>
    private protected abstract int Alternative { get; }

    /// <inheritdoc/>
    public void Write(BerWriter writer)
    {
        int mark = writer.Begin(BerTag.Context(Alternative));
        WriteFields(writer);
        writer.End(mark);
    }

    /// <summary>Decodes a frame; null when it is none, and the status says why. Never throws.</summary>
    public static PartsMessage? Decode(ReadOnlySpan<byte> frame, out BerStatus status) =>
        ChoiceDecoder.Decode(frame, ReadFields, out status);

    private protected abstract void WriteFields(BerWriter writer);

    private static PartsMessage? ReadFields(int alternative, ref BerReader inner) => alternative switch
    {
        0 => PartState.Read(ref inner),
        1 => PartWelcome.Read(ref inner),
        2 => PartOrder.Read(ref inner),
        3 => CutBegun.Read(ref inner),
        4 => CutReached.Read(ref inner),
        5 => CutGivenUp.Read(ref inner),
        6 => PartPacket.Read(ref inner),
        7 => PacketsTaken.Read(ref inner),
        8 => PartAlive.Read(ref inner),
        9 => PartAhead.Read(ref inner),
        _ => ChoiceDecoder.Unknown<PartsMessage>(ref inner),
    };
}
