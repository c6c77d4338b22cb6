using System.Text.RegularExpressions;

namespace Ccr.Client.Settings;

/// <summary>Reads libpq's form of a connection string: host=db user=shop password='a b'.</summary>
internal static partial class LibpqWords
{
    /// <summary>Only ASCII white space separates words.</summary>
    private const string Space = @" \t-\r";

    /// <summary>
    /// The last value of each name. Null if the text has another form, or names no host. A text that is valid in both
    /// forms keeps the meaning that it has in ADO.NET.
    /// </summary>
    public static Dictionary<string, string>? Read(string text)
    {
        Dictionary<string, string> words = [];
        int end = 0;
        foreach (Match word in Word().Matches(text))
        {
            // Only a password may look like further settings. Elsewhere a separator is wrong, or a value is missing.
            string name = word.Groups["name"].Value, bare = word.Groups["bare"].Value;
            if (name is not ("password" or "sslpassword") && FurtherSetting().IsMatch(bare))
            {
                return null;
            }

            words[name] = Escape().Replace(bare + word.Groups["quoted"].Value, "$1");
            end += word.Length;
        }

        return end == text.Length && (words.ContainsKey("host") || words.ContainsKey("hostaddr")) && !HasAdoHost(text)
            ? words.Where(word => word.Value.Length > 0).ToDictionary()
            : null;
    }

    private static bool HasAdoHost(string text) => DriverKeywords.Read(text).Any(
        one => one.Key is "host" or "server"
            && (!one.Value.Contains('=', StringComparison.Ordinal) || Directory.Exists(one.Value)));

    [GeneratedRegex(
        $@"\G[{Space}]*(?<name>[a-z_]+)[{Space}]*=(?>[{Space}]*)"
        + $@"('(?<quoted>(?>\\.|[^'\\])*)'|(?!')(?<bare>(?>\\.?|[^{Space}\\])*))[{Space}]*",
        RegexOptions.ExplicitCapture | RegexOptions.Singleline)]
    private static partial Regex Word();

    [GeneratedRegex(";|^[a-z_]+=")]
    private static partial Regex FurtherSetting();

    [GeneratedRegex(@"\\(.?)", RegexOptions.Singleline)]
    private static partial Regex Escape();
}
