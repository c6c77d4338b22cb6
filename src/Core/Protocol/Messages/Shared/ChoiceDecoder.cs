using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>Reads the fields of one alternative of a CHOICE. The reader is positioned inside its tag.</summary>
internal delegate T? AlternativeReader<T>(int alternative, ref BerReader fields)
    where T : class;

/// <summary>
/// Decodes an ASN.1 CHOICE of context-tagged alternatives. Every family of messages is such a CHOICE, and supplies only
/// its table of alternatives.
/// </summary>
internal static class ChoiceDecoder
{
    /// <summary>Decodes a whole frame. Returns null if it is malformed, and the status says why.</summary>
    public static T? Decode<T>(ReadOnlySpan<byte> frame, AlternativeReader<T> readFields, out BerStatus status)
        where T : class
    {
        status = default;
        BerReader reader = new(frame, ref status, NameCache.Titles);
        T? message = Read(ref reader, readFields);
        reader.EndFrame();
        return status.Ok ? message : null;
    }

    /// <summary>Reads the next element as a CHOICE.</summary>
    public static T? Read<T>(ref BerReader reader, AlternativeReader<T> readFields)
        where T : class
    {
        int alternative = reader.PeekContext();
        if (alternative < 0)
        {
            reader.Fail(reader.AtEnd ? BerError.Truncated : BerError.UnexpectedElement);
            return null;
        }

        BerReader fields = reader.Enter(BerTag.Context(alternative));
        T? message = readFields(alternative, ref fields);
        fields.End();
        return message;
    }

    /// <summary>Fails the reader because this version does not know the alternative.</summary>
    public static T? Unknown<T>(ref BerReader fields)
        where T : class
    {
        fields.Fail(BerError.UnknownAlternative);
        return null;
    }
}
