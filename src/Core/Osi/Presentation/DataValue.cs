using Ccr.Protocol.Ber;

namespace Ccr.Osi;

/// <summary>A PDV-list of presentation (X.226), or an EXTERNAL of ACSE. They have the same components.</summary>
/// <param name="Context">Its presentation context, or null if it names none.</param>
/// <param name="Bytes">One or more encoded values.</param>
internal readonly record struct DataValue(long? Context, byte[] Bytes)
{
    /// <summary>The limit for the values in one PPDU, and for its contexts.</summary>
    public const int CountMax = 1_000;

    public const int SimplyEncoded = 0x40, FullyEncoded = 0x41;

    private const int SingleType = 0x80, OctetAligned = 0x81, Arbitrary = 0x82;

    public static DataValue Of(long context, IBerMessage value)
    {
        BerWriter writer = new();
        value.Write(writer);
        return new DataValue(context, writer.Written.ToArray());
    }

    public static void ReadUserData(ref BerReader reader, List<DataValue> values)
    {
        if (reader.NextIs(SimplyEncoded))
        {
            values.Add(new DataValue(null, reader.ReadOctets(SimplyEncoded).ToArray()));
        }
        else
        {
            ReadList(reader.Enter(FullyEncoded), BerTag.Sequence, values);
        }
    }

    public static void ReadList(BerReader list, int itemTag, List<DataValue> values)
    {
        while (!list.AtEnd)
        {
            BerReader item = list.Enter(itemTag);
            SkipOptional(ref item, BerTag.Oid);
            long? context = item.NextIs(BerTag.Integer) ? item.ReadInteger(BerTag.Integer) : null;
            SkipOptional(ref item, BerTag.ObjectDescriptor);
            values.Add(new DataValue(context, ReadEncoding(ref item)));
            item.EndExactly();
            if (values.Count > CountMax)
            {
                list.Fail(BerError.TooManyItems);
            }
        }
    }

    /// <summary>Writes nothing for an empty list.</summary>
    public static void WriteList(BerWriter writer, int listTag, int itemTag, List<DataValue> values)
    {
        if (values.Count == 0)
        {
            return;
        }

        int list = writer.Begin(listTag);
        foreach (DataValue value in values)
        {
            Write(writer, value.Context!.Value, new Encoded(value.Bytes), itemTag);
        }

        writer.End(list);
    }

    public static void Write(BerWriter writer, long context, IBerMessage value, int tag = BerTag.Sequence)
    {
        int item = writer.Begin(tag);
        writer.WriteInteger(BerTag.Integer, context);
        int single = writer.Begin(SingleType);
        value.Write(writer);
        writer.End(single);
        writer.End(item);
    }

    private static byte[] ReadEncoding(ref BerReader item)
    {
        switch (item.PeekTag())
        {
            case OctetAligned:
                return item.ReadOctets(OctetAligned).ToArray();
            case Arbitrary:
                return item.ReadBits(Arbitrary, out _).ToArray();
            default:
                BerReader single = item.Enter(SingleType);
                byte[] value = single.ReadRaw().ToArray();
                single.EndExactly();
                return value;
        }
    }

    private static void SkipOptional(ref BerReader reader, int tag)
    {
        if (reader.NextIs(tag))
        {
            reader.Skip();
        }
    }

    private sealed class Encoded(byte[] bytes) : IBerMessage
    {
        public void Write(BerWriter writer) => writer.WriteRaw(bytes);
    }
}
