using Ccr.Protocol.Ber;

namespace Ccr.Osi;

/// <summary>The PPDUs after connection setup (X.226): plain user data, RS, RSA, ARU and ARP.</summary>
internal static class DataPpdu
{
    private const int UserAbortTag = 0x80, ContextListTag = 0x80;

    /// <summary>ARP with the reason invalid-ppdu-parameter-value.</summary>
    public static ReadOnlySpan<byte> ProviderAbort => [0x30, 3, 0x80, 1, 6];

    /// <summary>Adds the values in an SPDU's user data to a list.</summary>
    public static BerStatus Read(SpduKind kind, ReadOnlySpan<byte> bytes, List<DataValue> values)
    {
        BerStatus status = default;
        BerReader reader = new(bytes, ref status);
        if (reader.AtEnd || (kind == SpduKind.Abort && reader.NextIs(BerTag.Sequence)))
        {
            return status;
        }

        if (WrapperOf(kind) is { } tag)
        {
            BerReader wrapper = reader.Enter(tag);
            wrapper.SkipUntil(DataValue.FullyEncoded);
            if (!wrapper.AtEnd)
            {
                DataValue.ReadUserData(ref wrapper, values);
            }
        }
        else
        {
            DataValue.ReadUserData(ref reader, values);
        }

        reader.EndFrame();
        return status;
    }

    public static void Write(
        BerWriter writer, SpduKind kind, ContextSet contexts, params ReadOnlySpan<(Syntax, IBerMessage)> values)
    {
        int? wrapper = WrapperOf(kind) is { } tag ? writer.Begin(tag) : null;
        if (kind == SpduKind.Abort)
        {
            WriteContexts(writer, contexts); // an abort may cross the answer that settles them
        }

        int list = writer.Begin(DataValue.FullyEncoded);
        foreach ((Syntax syntax, IBerMessage value) in values)
        {
            DataValue.Write(writer, contexts[syntax]!.Value, value);
        }

        writer.End(list);
        if (wrapper is { } mark)
        {
            writer.End(mark);
        }
    }

    private static void WriteContexts(BerWriter writer, ContextSet contexts)
    {
        int list = writer.Begin(ContextListTag);
        foreach (long number in contexts.Numbers)
        {
            int item = writer.Begin(BerTag.Sequence);
            writer.WriteInteger(BerTag.Integer, number);
            OsiIdentifiers.Ber.Write(writer);
            writer.End(item);
        }

        writer.End(list);
    }

    private static int? WrapperOf(SpduKind kind) => kind switch
    {
        SpduKind.Resynchronize or SpduKind.ResynchronizeAck => BerTag.Sequence,
        SpduKind.Abort => UserAbortTag,
        _ => null,
    };
}
