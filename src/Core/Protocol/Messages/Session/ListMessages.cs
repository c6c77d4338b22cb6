using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>
/// The next part of the last list that this session was given, which said that there is more. The answer is of the
/// kind of that list.
/// </summary>
internal sealed record AskRest(long Reference) : SessionMessage, IReferenceMessage
{
    private protected override int Alternative => 51;

    private protected override void WriteFields(BerWriter writer) => writer.WriteInteger(C0, Reference);

    internal static AskRest Read(ref BerReader reader) => new(reader.ReadNatural(C0));
}

/// <summary>Components that lists for people have.</summary>
internal static class ListComponents
{
    /// <summary>Texts for people: each is cut to what a text may have.</summary>
    internal static void WriteClippedList(this BerWriter writer, int tag, IReadOnlyList<string> sentences)
    {
        int mark = writer.Begin(tag);
        foreach (string sentence in sentences)
        {
            writer.WriteClipped(BerTag.Utf8String, sentence);
        }

        writer.End(mark);
    }

    /// <summary>There where more follows, left out else.</summary>
    internal static void WriteFlag(this BerWriter writer, int tag, bool more)
    {
        if (more)
        {
            writer.WriteNull(tag);
        }
    }

    internal static bool ReadFlag(this ref BerReader reader, int tag)
    {
        if (reader.PeekTag() != tag)
        {
            return false;
        }

        reader.ReadNull(tag);
        return true;
    }
}
