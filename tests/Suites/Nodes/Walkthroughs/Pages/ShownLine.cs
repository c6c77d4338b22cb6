using System.Text;
using System.Text.RegularExpressions;

namespace Ccr.Walkthroughs.Pages;

/// <summary>
/// A line that a page shows, as a pattern for what is printed today. Times, hashes, process ids and addresses may be
/// others, "..." stands for anything, and the rest is as shown.
/// </summary>
internal static partial class ShownLine
{
    /// <summary>The pattern of a line. Names of atomic actions become groups: "a1_5" for tokyo:1.5.</summary>
    public static Regex PatternOf(string line)
    {
        StringBuilder pattern = new(@"^\s*");
        string shown = line.Trim();
        int end = 0;
        foreach (Match part in Variable().Matches(shown))
        {
            pattern.Append(Regex.Escape(shown[end..part.Index])).Append(PatternOf(part));
            end = part.Index + part.Length;
        }

        return new Regex(pattern.Append(Regex.Escape(shown[end..])).Append(@"\s*$").ToString());
    }

    private static string PatternOf(Match part) => part.Groups.Values.Last(g => g.Success).Name switch
    {
        "space" => @"\s+",
        "line" => "─+",
        "any" => ".*",
        "hash" => "[0-9a-f]+",
        "address" => @"[\d.]+:\d+",
        "action" => $@"(?<a{part.Value.Replace('.', '_')}>\d+\.\d+)",
        _ => @"[\d.]+",
    };

    [GeneratedRegex(@"(?<space>\s+)|(?<line>─+)|(?<any>\.\.\.)|(?<action>(?<=[a-z]:)\d+\.\d+\b)"
        + @"|(?<hash>\b[0-9a-f]{16,}\b)|(?<address>\b\d+(\.\d+){3}:\d+)|(?<number>\b\d+\.\d+\b|\b\d{4,}\b)")]
    private static partial Regex Variable();
}
