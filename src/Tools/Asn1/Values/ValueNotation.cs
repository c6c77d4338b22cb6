using System.Text;

namespace Ccr.Asn1;

/// <summary>Writes values in ASN.1 value notation, for people.</summary>
internal static class ValueNotation
{
    private const int Indent = 2;
    private const int ShortMax = 72;

    internal static string Write(Asn1Value value) => Write(value, 0);

    private static string Write(Asn1Value value, int depth) => value switch
    {
        Asn1Choice choice => $"{choice.Alternative.Name} : {Write(choice.Value, depth)}",
        Asn1Sequence sequence => Braces(Fields(sequence, depth + 1), depth),
        Asn1List list => Braces([.. list.Items.Select(item => Write(item, depth + 1))], depth),
        Asn1Boolean boolean => boolean.Value ? "TRUE" : "FALSE",
        Asn1Integer integer => integer.Value.ToString(),
        Asn1Enumerated item => item.Item ?? item.Value.ToString(),
        Asn1Bits bits => Bits(bits),
        Asn1Octets octets => $"'{Convert.ToHexString(octets.Octets.Span)}'H",
        Asn1Null => "NULL",
        Asn1Oid oid => $"{{ {oid.Dotted.Replace('.', ' ')} }}",
        Asn1Text text => $"\"{Escape(text.Text)}\"",
        Asn1Raw raw => $"'{Convert.ToHexString(raw.Element.Span)}'H",
    };

    private static List<string> Fields(Asn1Sequence sequence, int depth)
    {
        List<string> parts = [];
        foreach (Asn1Field field in sequence.Fields)
        {
            parts.Add($"{field.Component.Name} {Write(field.Value, depth)}");
        }

        parts.AddRange(sequence.Unknown.Select(element => $"... '{Convert.ToHexString(element.Span)}'H"));
        return parts;
    }

    // On one line what fits there.
    private static string Braces(List<string> parts, int depth)
    {
        bool fits = parts.Sum(part => part.Length + 2) <= ShortMax - (depth * Indent)
            && parts.TrueForAll(part => !part.Contains('\n', StringComparison.Ordinal));
        if (parts.Count == 0)
        {
            return "{ }";
        }

        if (fits)
        {
            return $"{{ {string.Join(", ", parts)} }}";
        }

        string margin = new(' ', (depth + 1) * Indent);
        return $"{{\n{margin}{string.Join(",\n" + margin, parts)}\n{new string(' ', depth * Indent)}}}";
    }

    // Quotes are doubled (X.680 12.14); what would move the cursor of a terminal is shown by its number.
    private static string Escape(string text)
    {
        StringBuilder shown = new(text.Length);
        foreach (char c in text)
        {
            _ = c switch
            {
                '"' => shown.Append("\"\""),
                _ when char.IsControl(c) => shown.Append($"\\u{(int)c:x4}"),
                _ => shown.Append(c),
            };
        }

        return shown.ToString();
    }

    private static string Bits(Asn1Bits bits)
    {
        string[] names = [.. JsonWriter.NamesOf(bits)];
        return bits.Type.Named.Count == 0 ? $"'{bits.Bits}'B"
            : names.Length == 0 ? "{ }" : $"{{ {string.Join(", ", names)} }}";
    }
}
