using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>The content of a record of the atomic-action log (CCR-Log).</summary>
internal closed record LogContent : IBerMessage, IBerValue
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

    /// <summary>Decodes a content; null when it is none, and the status says why. Never throws.</summary>
    public static LogContent? Decode(ReadOnlySpan<byte> frame, out BerStatus status) =>
        ChoiceDecoder.Decode(frame, ReadFields, out status);

    /// <summary>True for a live record that leaves nothing to finish.</summary>
    internal bool NeedsNoWork =>
        this is OutcomeHorizon or OperatorNote { Forgotten.State: not ForgottenState.Returned };

    // One item of Checkpoint.live: a CHOICE carries its own tag.
    internal static LogContent Read(ref BerReader reader, int tag) => ReadAny(ref reader)!;

    void IBerValue.Write(BerWriter writer, int tag) => Write(writer);

    private protected abstract void WriteFields(BerWriter writer);

    internal static LogContent? ReadAny(ref BerReader reader) => ChoiceDecoder.Read(ref reader, ReadFields);

    private static LogContent? ReadFields(int alternative, ref BerReader inner) => alternative switch
    {
        0 => EpochRecord.Read(ref inner),
        1 => LogReady.Read(ref inner),
        2 => LogCommit.Read(ref inner),
        3 => Heuristic.Read(ref inner),
        4 => LogDamage.Read(ref inner),
        5 => Forget.Read(ref inner),
        6 => Checkpoint.Read(ref inner),
        7 => OnePhaseServer.Read(ref inner),
        8 => OperatorNote.Read(ref inner),
        9 => OutcomeHorizon.Read(ref inner),
        10 => JournalEntry.Read(ref inner),
        _ => ChoiceDecoder.Unknown<LogContent>(ref inner),
    };
}
