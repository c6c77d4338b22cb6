using System.CommandLine;
using System.Text.RegularExpressions;
using Ccr.Ccrctl;
using Ccr.Node;

namespace Ccr.Snippets;

/// <summary>
/// The commands of the pages, held against the command lines of the programs themselves and against the files that they
/// name. A fence of "sh" holds commands alone; one of "console" a session, its commands behind "$ ".
/// </summary>
internal static partial class ShellPieces
{
    private static readonly string[] Folders = ["bench/", "deploy/", "docs/", "eng/", "samples/", "src/", "tests/"];

    private static readonly RootCommand Ctl = CommandLine.Create(
        new Terminal(TextWriter.Null, TextWriter.Null, TextReader.Null, interactive: false));

    private static readonly RootCommand Up = new() { UpCommand.Create() };

    private static readonly string[] OfDoor =
        [.. DoorCommand().Matches(ManualPage.Read("ccr")).Select(m => m.Groups["name"].Value)];

    /// <summary>The commands of a piece, each on one line, with the number of its first line.</summary>
    public static IEnumerable<(int Line, string Text)> CommandsOf(Piece piece)
    {
        for (int i = 0; i < piece.Lines.Count; i++)
        {
            string line = piece.Lines[i].Trim();
            string? text = piece.Language switch
            {
                "sh" when line.Length > 0 && line[0] != '#' => line,
                "console" when Prompt().Match(line) is { Success: true } prompt => line[prompt.Length..],
                _ => null,
            };
            int first = piece.Line + i;
            while (text is [.. string before, '\\'])
            {
                text = before + piece.Lines[++i].Trim();
            }

            if (text is not null)
            {
                yield return (first, text);
            }
        }
    }

    /// <summary>What is wrong with a command; null if nothing is.</summary>
    public static string? Complaint(string command)
    {
        string[] words = Words(command);
        string? missing = words.FirstOrDefault(
            word => Folders.Any(f => word.StartsWith(f, StringComparison.Ordinal)) && !IsThere(word.TrimEnd(')', '"')));
        return missing is not null ? $"there is no {missing}" : words switch
        {
            ["./ccr", "ctl", .. string[] rest] => Error(Ctl, rest),
            ["ccrctl", .. string[] rest] => Error(Ctl, rest),
            ["./ccr", "up", .. string[] rest] => Error(Up, ["up", .. rest]),
            ["./ccr", string name, ..] when !OfDoor.Contains(name) => $"./ccr has no command {name}",
            _ => null,
        };
    }

    /// <summary>What is wrong with a command that a sentence names, in whole or in part.</summary>
    public static string? ComplaintInText(string named)
    {
        string[] words = Words(Optional().Replace(named, ""));
        return Ctl.Parse(words).UnmatchedTokens is [string unknown, ..] ? $"ccrctl does not know {unknown}" : null;
    }

    /// <summary>As a shell takes them, up to where the output goes or a comment begins.</summary>
    private static string[] Words(string command) =>
    [
        .. Word().Matches(command)
            .TakeWhile(m => m.Groups["bare"].Value is not ['#' or '>' or '|' or '&' or '<', ..])
            .Select(m => m.Groups["quoted"].Success ? m.Groups["quoted"].Value : m.Value),
    ];

    private static string? Error(RootCommand root, string[] words)
    {
        string errors = string.Join(' ', root.Parse(words).Errors.Select(e => e.Message));
        return errors.Length > 0 ? errors : null;
    }

    private static bool IsThere(string word) => word.Contains('*', StringComparison.Ordinal)
        ? Directory.GetFiles(ManualPage.Root, word).Length > 0
        : Path.Exists(Path.Combine(ManualPage.Root, word));

    [GeneratedRegex(@"^([a-z]+)?\$ ")]
    private static partial Regex Prompt();

    [GeneratedRegex(@"'(?<quoted>[^']*)'|""(?<quoted>[^""]*)""|(?<bare>\S+)")]
    private static partial Regex Word();

    /// <summary>"[--database NAME]", and all but the first of "--commit|--rollback".</summary>
    [GeneratedRegex(@"\[[^\]]*\]|\\?\|\S+|\.\.\.")]
    private static partial Regex Optional();

    [GeneratedRegex(@"^  (?<name>[a-z]+)\)", RegexOptions.Multiline)]
    private static partial Regex DoorCommand();
}
