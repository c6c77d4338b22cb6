using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>What a checkpoint server and its backup say to each other (CCR-Backup).</summary>
internal closed record BackupMessage : IBerMessage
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
    public static BackupMessage? Decode(ReadOnlySpan<byte> frame, out BerStatus status) =>
        ChoiceDecoder.Decode(frame, ReadFields, out status);

    private protected abstract void WriteFields(BerWriter writer);

    private static BackupMessage? ReadFields(int alternative, ref BerReader inner) => alternative switch
    {
        0 => BackupOffer.Read(ref inner),
        1 => BackupWant.Read(ref inner),
        2 => BackupPart.Read(ref inner),
        3 => BackupStored.Read(ref inner),
        4 => BackupRefused.Read(ref inner),
        5 => BackupRunning.Read(ref inner),
        6 => BackupEnded.Read(ref inner),
        7 => BackupAhead.Read(ref inner),
        8 => BackupClaim.Read(ref inner),
        9 => BackupVerdict.Read(ref inner),
        10 => BackupRoom.Read(ref inner),
        11 => BackupAbout.Read(ref inner),
        12 => BackupCommit.Read(ref inner),
        _ => ChoiceDecoder.Unknown<BackupMessage>(ref inner),
    };
}
