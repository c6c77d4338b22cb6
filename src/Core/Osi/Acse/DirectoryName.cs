using System.Text;
using System.Text.RegularExpressions;

namespace Ccr.Osi;

/// <summary>The text form of a directory name, with the escapes of RFC 4514 and the quotes of RFC 1779.</summary>
internal static partial class DirectoryName
{
    /// <summary>Splits it at the commas that are neither escaped nor quoted.</summary>
    public static IEnumerable<string> Split(string name) => Part().Matches(name + ",").Select(part => part.Value[..^1]);

    /// <summary>An attribute's value, without the spaces around it. Null if its escapes are not UTF-8.</summary>
    public static string? ValueOf(string typed)
    {
        string value = Trimmed().Match(typed).Groups[1].Value;
        value = Escape().Replace(value is ['"', .. var quoted, '"'] ? quoted : value, escape => escape.Length == 2
            ? escape.Value[1..]
            : Encoding.UTF8.GetString(Convert.FromHexString(escape.Value.Replace("\\", "", StringComparison.Ordinal))));
        return value.Contains('\uFFFD', StringComparison.Ordinal) ? null : value;
    }

    [GeneratedRegex("""(?>=\s*"(\\.|[^"\\])*"|\\.(?!\z)|[^,])*,""", RegexOptions.Singleline)]
    private static partial Regex Part();

    [GeneratedRegex(@"^\s*((?>\\.|.)*?)\s*\z", RegexOptions.Singleline)]
    private static partial Regex Trimmed();

    [GeneratedRegex("""(\\[0-9A-Fa-f]{2})+|\\[ "#+,;<=>\\]""")]
    private static partial Regex Escape();
}
