using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>Which request of an action this is: the same number once more is the same request once more.</summary>
/// <param name="Caller">Drawn at random by each that sends requests in the action.</param>
/// <param name="Number">Counted by the caller, from 1.</param>
/// <param name="Answered">Up to here the caller waits for no answer any more: what is kept of these can go.</param>
internal sealed record RequestNumber(long Caller, long Number, long Answered) : IBerValue
{
    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteInteger(C0, Caller);
        writer.WriteInteger(C1, Number);
        writer.WriteInteger(C2, Answered);
        writer.End(mark);
    }

    internal static RequestNumber Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        RequestNumber value = new(
            inner.ReadNatural(C0), inner.ReadInteger(C1, 1, long.MaxValue), inner.ReadNatural(C2));
        inner.End();
        return value;
    }
}
