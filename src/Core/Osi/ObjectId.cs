using System.Globalization;
using Ccr.Protocol.Ber;

namespace Ccr.Osi;

/// <summary>An object identifier.</summary>
/// <param name="Hex">Its BER content in hexadecimal, so that equal identifiers compare as equal.</param>
internal readonly record struct ObjectId(string Hex)
{
    private const int BytesMax = 128;

    /// <summary>Reads the dotted form. Returns null if the text is not an object identifier.</summary>
    public static ObjectId? Parse(string text)
    {
        List<UInt128> arcs = [];
        foreach (string part in text.Trim().Split('.'))
        {
            if (!UInt128.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out UInt128 arc))
            {
                return null;
            }

            arcs.Add(arc);
        }

        if (arcs.Count is < 2 or > BytesMax + 1 || arcs[0] > 2 || arcs[1] > (arcs[0] == 2 ? uint.MaxValue : 39))
        {
            return null;
        }

        arcs[1] += arcs[0] * 40;
        ObjectId id = arcs.Skip(1).Aggregate(new ObjectId(""), (parent, arc) => parent.Child(arc));
        return id.Hex.Length <= 2 * BytesMax ? id : null;
    }

    public static ObjectId Read(ref BerReader reader) => new(Convert.ToHexString(reader.ReadOid(BerTag.Oid)));

    public ObjectId Child(UInt128 arc)
    {
        List<byte> bytes = [(byte)(arc & 0x7F)];
        while ((arc >>= 7) > 0)
        {
            bytes.Insert(0, (byte)((arc & 0x7F) | 0x80));
        }

        return new ObjectId(Hex + Convert.ToHexString([.. bytes]));
    }

    public void Write(BerWriter writer, int tag = BerTag.Oid) => writer.WriteOid(tag, Convert.FromHexString(Hex));

    /// <summary>The dotted form, for messages. An overlong identifier is cut off.</summary>
    public override string ToString()
    {
        List<UInt128> arcs = [];
        UInt128 arc = 0;
        foreach (byte next in Convert.FromHexString(Hex).Take(BytesMax))
        {
            arc = (arc << 7) | (uint)(next & 0x7F);
            if (next < 0x80)
            {
                UInt128 root = UInt128.Min(arc / 40, 2);
                arcs.AddRange(arcs.Count == 0 ? [root, arc - (root * 40)] : [arc]);
                arc = 0;
            }
        }

        return string.Join('.', arcs);
    }
}
