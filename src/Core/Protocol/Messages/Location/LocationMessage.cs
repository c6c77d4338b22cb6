using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>What is said to a Location Server (CCR-Location).</summary>
internal closed record LocationMessage : IBerMessage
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
    public static LocationMessage? Decode(ReadOnlySpan<byte> frame, out BerStatus status) =>
        ChoiceDecoder.Decode(frame, ReadFields, out status);

    private protected abstract void WriteFields(BerWriter writer);

    private static LocationMessage? ReadFields(int alternative, ref BerReader inner) => alternative switch
    {
        0 => RegisterPlace.Read(ref inner),
        1 => PlaceRegistered.Read(ref inner),
        2 => Withdraw.Read(ref inner),
        3 => LookUp.Read(ref inner),
        4 => PlaceFound.Read(ref inner),
        5 => LocationRefused.Read(ref inner),
        6 => ListPlaces.Read(ref inner),
        7 => Places.Read(ref inner),
        _ => ChoiceDecoder.Unknown<LocationMessage>(ref inner),
    };
}
