using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>A value that this profile carries in the user data of an APDU (CCR-Profile Profile-data).</summary>
public closed record ProfileData : IBerMessage
{
    /// <summary>The number of the alternative of the CHOICE that this is.</summary>
    private protected abstract int Alternative { get; }

    /// <inheritdoc/>
    void IBerMessage.Write(BerWriter writer) => Write(writer);

    internal void Write(BerWriter writer)
    {
        int mark = writer.Begin(BerTag.Context(Alternative));
        WriteFields(writer);
        writer.End(mark);
    }

    /// <summary>Decodes a value; null when it is none, and the status says why. Never throws.</summary>
    internal static ProfileData? Decode(ReadOnlySpan<byte> frame, out BerStatus status) =>
        ChoiceDecoder.Decode(frame, ReadFields, out status);

    private protected abstract void WriteFields(BerWriter writer);

    private static ProfileData? ReadFields(int alternative, ref BerReader inner) => alternative switch
    {
        0 => IdentityData.Read(ref inner),
        1 => BeginData.Read(ref inner),
        2 => BegunData.Read(ref inner),
        3 => RefusalData.Read(ref inner),
        4 => HeuristicReport.Read(ref inner),
        5 => RequestContext.Read(ref inner),
        _ => ChoiceDecoder.Unknown<ProfileData>(ref inner),
    };
}
