using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using Ccr.Artemis;

namespace Ccr.Ccrctl.Commands;

/// <summary>The options of 'up' for a program that crashes, and ccrctl artemis reset.</summary>
internal sealed partial class ArtemisCrashOptions
{
    public Option<string[]> Codes { get; } = new("--crash-exit-codes")
    {
        Description = "the only exit codes that count as a crash, such as 1,70-79; by default all except 0",
        HelpName = "CODES",
    };

    public Option<bool> Anew { get; } = new("--anew-after-crashes")
    {
        Description = "after six crashes in a row, start the program from its beginning, which loses its memory",
    };

    public static Command Reset(ArtemisOptions options)
    {
        Argument<string> name = ArtemisOptions.GroupArgument();
        Option<bool> resume = new("--resume") { Description = "let it try the last checkpoint again instead" };
        Command command = new("reset", "After repeated crashes, lets the next 'up' start a program from its beginning")
        {
            name, resume,
        };
        command.SetAction(parse =>
        {
            GroupFolder folder = options.ExistingOf(parse, parse.GetRequiredValue(name));
            if (folder.Server is not null || folder.Crashes < GroupFolder.CrashesMax)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"'{folder.Name}' was not stopped by repeated crashes on this node. Nothing was changed.");
            }

            bool resumes = parse.GetValue(resume);
            folder.LastEnd = resumes ? null : ProgramEnd.Exited;
            if (resumes)
            {
                folder.Crashes = 0;
            }

            return ArtemisStopCommands.Print(options, parse, folder, resumes
                ? $"The next 'up' resumes '{folder.Name}' from its last checkpoint."
                : $"The next 'up' starts '{folder.Name}' from the beginning. Its files are kept, its memory is lost.");
        });
        return command;
    }

    /// <summary>Null without the option.</summary>
    public int[]? CodesOf(ParseResult parse) => parse.GetValue(Codes) is { Length: > 0 } lists
        ? [.. lists.SelectMany(list => Separator().Split(list.Trim(' ', ','))).SelectMany(RangeOf).Distinct().Order()]
        : null;

    [GeneratedRegex(@"\s*,\s*|(?<=\d)\s+(?=\d)")]
    private static partial Regex Separator();

    private IEnumerable<int> RangeOf(string text)
    {
        string[] ends = text.Split('-', 2);
        return byte.TryParse(ends[0], CultureInfo.InvariantCulture, out byte first)
            && byte.TryParse(ends[^1], CultureInfo.InvariantCulture, out byte last) && first > 0 && first <= last
            ? Enumerable.Range(first, last - first + 1)
            : throw new CommandFailedException(
                ExitCodes.Usage, $"{Codes.Name} takes codes from 1 to 255, such as 1,70-79, and '{text}' is not one.");
    }
}
