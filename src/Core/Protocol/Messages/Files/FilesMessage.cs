using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>What is said to a file Server (CCR-Files).</summary>
internal closed record FilesMessage : IBerMessage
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
    public static FilesMessage? Decode(ReadOnlySpan<byte> frame, out BerStatus status) =>
        ChoiceDecoder.Decode(frame, ReadFields, out status);

    private protected abstract void WriteFields(BerWriter writer);

    private static FilesMessage? ReadFields(int alternative, ref BerReader inner) => alternative switch
    {
        0 => FilesRequest.Read(ref inner),
        1 => FilesReply.Read(ref inner),
        2 => FilesRefused.Read(ref inner),
        _ => ChoiceDecoder.Unknown<FilesMessage>(ref inner),
    };
}
