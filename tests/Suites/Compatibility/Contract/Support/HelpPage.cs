using System.Text.RegularExpressions;

namespace Ccr.Contract.Support;

/// <summary>Reads the output of --help: subcommands, arguments, and options with their aliases and defaults.</summary>
internal sealed partial class HelpPage(string text)
{
    /// <summary>Each name and alias of a subcommand.</summary>
    internal IEnumerable<string> Commands => Section("Commands:")
        .SelectMany(line => Syntax(line).Split(" <")[0].Split(", "));

    internal void AddTo(Observations seen, string command)
    {
        // Whatever is required is one field, because a new requirement breaks existing scripts.
        List<string> required = [];
        int position = 0;
        foreach (Match argument in Argument().Matches(Section("Usage:").Single()))
        {
            seen.Add(command, $"argument {++position}", argument.Groups["many"].Success ? "several" : "one");
            if (!argument.Groups["optional"].Success)
            {
                required.Add($"argument {position}");
            }
        }

        foreach (string line in Section("Options:"))
        {
            string[] names = [.. OptionName().Matches(Syntax(line)).Select(name => name.Value)];
            string[] fallback = [.. Default().Matches(line).Select(match => match.Groups[1].Value)];
            string kind = Syntax(line).Contains('<', StringComparison.Ordinal) ? "takes a value" : "flag";
            Array.ForEach(names, name => seen.Add([command, name, kind, .. fallback]));
            if (line.Contains("(REQUIRED)", StringComparison.Ordinal))
            {
                required.Add(names[^1]);
            }
        }

        required.Sort(StringComparer.Ordinal);
        seen.Add(command, "requires " + (required.Count == 0 ? "nothing" : string.Join(", ", required)));
    }

    /// <summary>The left column of a line.</summary>
    private static string Syntax(string line) => line.Trim().Split("  ")[0];

    private IEnumerable<string> Section(string heading) => text.ReplaceLineEndings("\n").Split('\n')
        .SkipWhile(line => line != heading).Skip(1).TakeWhile(line => line.Length > 0)
        .Where(line => !line.StartsWith("   ", StringComparison.Ordinal));

    [GeneratedRegex(@"(?<optional>\[)?<[^>]+>(?<many>\.\.\.)?")]
    private static partial Regex Argument();

    [GeneratedRegex(@"(?<=^|, )[-/][^ ,]+")]
    private static partial Regex OptionName();

    [GeneratedRegex(@"\[(default: [^\]]*)\]")]
    private static partial Regex Default();
}
