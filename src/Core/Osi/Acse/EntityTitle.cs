using System.Globalization;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;

namespace Ccr.Osi;

/// <summary>An AE-title as ACSE carries it: an encoded AP title, and an optional encoded AE qualifier.</summary>
internal sealed class EntityTitle(byte[] apTitle, byte[] qualifier)
{
    private static readonly Dictionary<string, byte> Attributes = new(StringComparer.OrdinalIgnoreCase)
    {
        ["CN"] = 3,
        ["C"] = 6,
        ["L"] = 7,
        ["ST"] = 8,
        ["O"] = 10,
        ["OU"] = 11,
    };

    public static EntityTitle Absent { get; } = new([], []);

    public byte[] ApTitle { get; } = apTitle;

    public byte[] Qualifier { get; } = qualifier;

    public bool IsAbsent => ApTitle.Length == 0;

    /// <summary>Both parts as the one name that CCR uses. Null if they are absent, or do not form a title.</summary>
    public AeTitle? Whole { get; } = Join(apTitle, qualifier);

    public static EntityTitle Of(NodeName node) => new(AeTitle.Of(node).Encoded.ToArray(), []);

    /// <summary>
    /// Reads an object identifier with a number, or a directory name such as "O=Bank,CN=ledger" with one more
    /// attribute. "X" and hexadecimal BER give any other title. Returns null for anything else.
    /// </summary>
    public static EntityTitle? Parse(string title, string qualifier)
    {
        BerWriter first = new(), second = new();
        bool isValid = true;
        if (ObjectId.Parse(title) is { } id)
        {
            id.Write(first);
        }
        else if (title.Trim() is ['X', .. var hex] && hex.Length % 2 == 0 && hex.All(char.IsAsciiHexDigit))
        {
            first.WriteRaw(Convert.FromHexString(hex));
        }
        else
        {
            int name = first.Begin(BerTag.Sequence);
            isValid = DirectoryName.Split(title).All(part => TryWriteAttribute(first, part));
            first.End(name);
        }

        if (long.TryParse(qualifier, CultureInfo.InvariantCulture, out long number))
        {
            second.WriteInteger(BerTag.Integer, number);
        }
        else if (!string.IsNullOrWhiteSpace(qualifier))
        {
            isValid &= TryWriteAttribute(second, qualifier);
        }

        EntityTitle parsed = new(first.Written.ToArray(), second.Written.ToArray());
        return isValid && parsed.Whole is not null ? parsed : null;
    }

    public bool HasApTitleOf(EntityTitle other) => Join(ApTitle, [])?.Equals(Join(other.ApTitle, [])) == true;

    /// <summary>True if the parts that this title gives agree with another title.</summary>
    public bool IsCompatibleWith(EntityTitle other) =>
        IsAbsent || Whole?.Equals(other.Whole) == true || (Qualifier.Length == 0 && HasApTitleOf(other));

    /// <summary>A form that <see cref="Parse"/> reads.</summary>
    public override string ToString()
    {
        if (Whole is null)
        {
            return IsAbsent ? "(none)" : "(unsupported form)";
        }

        BerStatus status = default;
        BerReader reader = new(Whole.Encoded, ref status);
        return reader.NextIs(BerTag.Oid) ? ObjectId.Read(ref reader).ToString()
            : Whole.Node.IsNone ? Whole.ToString()
            : $"CN={Whole.Node}";
    }

    private static bool TryWriteAttribute(BerWriter writer, string text)
    {
        if (text.Split('=', 2) is not [var key, var typed] || DirectoryName.ValueOf(typed) is not [_, ..] value
            || !Attributes.TryGetValue(key.Trim(), out byte type))
        {
            return false;
        }

        int set = writer.Begin(BerTag.Set), sequence = writer.Begin(BerTag.Sequence);
        writer.WriteOid(BerTag.Oid, [0x55, 4, type]); // 2.5.4.type
        writer.WriteText(type == Attributes["C"] ? BerTag.PrintableString : BerTag.Utf8String, value);
        writer.End(sequence);
        writer.End(set);
        return true;
    }

    /// <summary>The qualifier becomes the last arc of an object identifier, or the last part of a name.</summary>
    private static AeTitle? Join(byte[] apTitle, byte[] qualifier)
    {
        BerStatus status = default;
        BerReader first = new(apTitle, ref status), second = new(qualifier, ref status);
        BerWriter joined = new();
        if (first.NextIs(BerTag.Oid))
        {
            ObjectId id = ObjectId.Read(ref first);
            (second.AtEnd ? id : id.Child((ulong)second.ReadInteger(BerTag.Integer, 0, long.MaxValue))).Write(joined);
        }
        else
        {
            int name = joined.Begin(BerTag.Sequence);
            for (BerReader parts = first.Enter(BerTag.Sequence); !parts.AtEnd;)
            {
                joined.WriteRaw(parts.ReadRaw());
            }

            joined.WriteRaw(qualifier);
            joined.End(name);
        }

        first.EndFrame();
        return status.Ok ? new BerReader(joined.Written, ref status).ReadAeTitle() : null;
    }
}
