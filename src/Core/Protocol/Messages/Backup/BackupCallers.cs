using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// Connections through a group's doors, each "OWN-ADDRESS:PORT CALLER:PORT". Anew: those told before are gone.
/// </summary>
internal sealed record BackupCallers(bool Anew, IReadOnlyList<string> Opened, IReadOnlyList<string> Closed) : IBerValue
{
    /// <inheritdoc cref="BackupCallers"/>
    public IReadOnlyList<string> Opened { get; init => field = ValueList.Of(value); } = ValueList.Of(Opened);

    /// <inheritdoc cref="BackupCallers"/>
    public IReadOnlyList<string> Closed { get; init => field = ValueList.Of(value); } = ValueList.Of(Closed);

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteBoolean(C0, Anew);
        writer.WriteTexts(C1, Opened);
        writer.WriteTexts(C2, Closed);
        writer.End(mark);
    }

    internal static BackupCallers Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        BackupCallers value = new(inner.ReadBoolean(C0), inner.ReadTexts(C1), inner.ReadTexts(C2));
        inner.End();
        return value;
    }
}
