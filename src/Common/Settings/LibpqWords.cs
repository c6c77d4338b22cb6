using System.Text.RegularExpressions;

namespace Ccr.Client.Settings;

/// <summary>Reads libpq's form of a connection string: host=db user=shop password='a b'.</summary>
internal static partial class LibpqWords
{
    /// <summary>Only ASCII white space separates words.</summary>
    private const string Space = @" \t-\r";

    /// <summary>
    /// Returns the last value of each keyword. Returns null if the text has another form, or names no host. A text that
    /// is also a valid ADO.NET connection string keeps that meaning.
    /// </summary>
    public static Dictionary<string, string>? Read(string text)
    {
        Dictionary<string, string> words = [];
        int end = 0;
        foreach (Match word in Word().Matches(text))
        {
            // Only a password may contain text that looks like another setting. In any other value, such text means a
            // wrong separator or a missing value.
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
