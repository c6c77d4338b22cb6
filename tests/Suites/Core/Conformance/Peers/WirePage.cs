using System.Globalization;
using System.Text.RegularExpressions;

namespace Ccr.Conformance.Peers;

/// <summary>
/// What docs/internals/WIRE.md and asn1/README.md promise to whoever writes a peer, from their tables.
/// </summary>
internal static partial class WirePage
{
    private static readonly string[] s_lines =
    [
        .. File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "docs", "WIRE.md")),
        .. File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "asn1", "README.md")),
    ];

    /// <summary>The messages that a peer has to know: "ping", "C-BEGIN-RI".</summary>
    public static string[] Messages { get; } =
        [.. Table("| It receives |").SelectMany(row => row[..2]).SelectMany(cell => Message().Matches(cell))
            .Select(match => match.Groups[1].Value + match.Groups[2].Value).Distinct()];

    /// <summary>For how long a peer is waited for, in the order of the page.</summary>
    public static int[] WaitsMs { get; } =
        [.. Table("| Waiting for | ms |").Select(row => int.Parse(row[1], CultureInfo.InvariantCulture))];

    /// <summary>Its limits that are one number: of depth, of items in a list, of octets in a text.</summary>
    public static int[] Limits { get; } =
        [.. Table("| Item | Limit |").Take(3).Select(row => int.Parse(
            row[1].Split(';')[0], NumberStyles.AllowThousands, CultureInfo.InvariantCulture))];

    private static IEnumerable<string[]> Table(string head) => s_lines
        .SkipWhile(line => !line.StartsWith(head, StringComparison.Ordinal)).Skip(2)
        .TakeWhile(line => line.StartsWith('|'))
        .Select(line => line.Trim('|').Split('|', StringSplitOptions.TrimEntries));

    [GeneratedRegex("`([a-z-]+)`|(C-[A-Z]+-R[IC])")]
    private static partial Regex Message();
}
