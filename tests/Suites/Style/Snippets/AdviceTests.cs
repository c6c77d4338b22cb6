using System.CommandLine;
using System.Text.RegularExpressions;
using Ccr.Ccrctl;

namespace Ccr.Snippets;

/// <summary>
/// Every command that Ccr prints is complete. A command is "ccrctl" before a subcommand or an option. It ends at its
/// closing quote, or else with its clause. A text that only names a command leaves "ccrctl" out, as in 'node init',
/// and never puts it after "run", "see", "check", "use" or "with".
/// </summary>
public sealed partial class AdviceTests
{
    private static readonly string[] Subcommands =
        [.. CommandLine.Create(Silent).Subcommands.Select((Command one) => one.Name)];

    private static Terminal Silent => new(TextWriter.Null, TextWriter.Null, TextReader.Null, interactive: false);

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Every_command_in_the_source_runs_as_printed()
    {
        (string At, string Text)[] texts =
        [
            .. new SourceTexts(FilesIn("src").Where(file => file.Path.EndsWith(".cs", StringComparison.Ordinal))).All,
            .. from file in FilesIn("src").Concat(FilesIn("deploy"))
               where Path.GetExtension(file.Path) is not (".cs" or ".csproj" or ".md" or ".txt")
               from line in file.Code.Split('\n').Index()
               where !Comment().IsMatch(line.Item)
               select ($"{file.Path}:{line.Index + 1}", Variable().Replace(
                   line.Item.Replace("${state.ccrctl}", "ccrctl", StringComparison.Ordinal), SourceTexts.Sample)),
            .. from command in Subcommands
               select ($"the help of {command}", Examples.Of(command, "ccrctl")),
        ];
        Assert.Contains(texts, one => one.Text == "ccrctl drain --cancel");
        List<string> findings = [];
        foreach ((string at, string text) in texts)
        {
            findings.AddRange((await ComplaintsAsync(text)).Select(complaint => $"{at}: {complaint}"));
        }

        Assert.True(findings.Count == 0, string.Join('\n', findings.Distinct()));
    }

    [Theory]
    [InlineData("""$"Run 'ccrctl node " + $"reset {node}' there." """, null)]
    [InlineData("""$"This ccrctl cannot read {format}." """, null)]
    [InlineData(""" "It belongs to the user who ran 'node init'." """, null)]
    [InlineData(""" "Run 'ccrctl node " + "reset' there." """, "ccrctl node reset")]
    [InlineData(""" "The script comes from ccrctl sql --messages." """, "ccrctl sql --messages")]
    [InlineData("""$"Run 'ccrctl sql {engine}'." """, "ccrctl sql postgresql")]
    [InlineData("""$"ccrctl list{(isHeld ? " --heid" : "")}" """, "--heid")]
    [InlineData("""findings.Ccrctl("trace")""", "ccrctl trace")]
    [InlineData("""$"Run {CommandLine.InvokedAs} node trust" """, "ccrctl node trust")]
    [InlineData(""" "Run 'ccrctl lisst'." """, "lisst")]
    [InlineData(""" "Run 'ccrctl recover --store ...'." """, "capitals")]
    [InlineData(""" "See 'artemis list'." """, "artemis list")]
    [InlineData(""" "It was started by 'artemis upp'." """, "upp")]
    public async Task An_incomplete_command_is_found(string expression, string? part)
    {
        (_, string text) = Assert.Single(
            new SourceTexts([("A.cs", $"string text = {expression};")]).All, one => one.Text != "ccrctl list");
        List<string> complaints = await ComplaintsAsync(text);
        Assert.Equal(part is null ? 0 : 1, complaints.Count);
        Assert.All(complaints, one => Assert.Contains(part!, one, StringComparison.Ordinal));
    }

    private static IEnumerable<(string Path, string Code)> FilesIn(string folder) =>
        from path in Directory.EnumerateFiles(Path.Combine(ManualPage.Root, folder), "*", SearchOption.AllDirectories)
        let code = File.ReadAllText(path)
        where code.Contains("ccrctl", StringComparison.OrdinalIgnoreCase) || Mention().IsMatch(code)
        select (Path.GetRelativePath(ManualPage.Root, path), code);

    private static async Task<List<string>> ComplaintsAsync(string text)
    {
        List<string> complaints = [];
        foreach (Match command in PrintedCommand().Matches(text))
        {
            string words = command.Groups["words"].Value, first = words.Split(' ')[0];
            bool isCommand = command.Groups["quote"].Success || first.StartsWith('-') || Subcommands.Contains(first);

            // A helper that puts "ccrctl" before its arguments is checked where it is called.
            if (isCommand && !OnlyValues().IsMatch(words) && await ComplaintAsync(words) is { } complaint)
            {
                complaints.Add($"ccrctl {words}: {complaint}");
            }
        }

        foreach (Match mention in Mention().Matches(text))
        {
            string words = mention.Groups["words"].Value;
            if (Subcommands.Contains(words.Split(' ')[0]) && (mention.Groups["advice"].Success
                ? "this is advice, so print the whole command"
                : ShellPieces.ComplaintInText(words)) is { } complaint)
            {
                complaints.Add($"'{words}': {complaint}");
            }
        }

        return complaints;
    }

    /// <summary>The command sql checks its options itself. It only prints, so it is run.</summary>
    private static async Task<string?> ComplaintAsync(string words)
    {
        string[] args = words.Replace("ENGINE", SourceTexts.Sample, StringComparison.Ordinal).Split(' ');
        return args.Contains("...") ? "write a placeholder in capitals"
            : ShellPieces.Complaint($"ccrctl {words}") is { } complaint ? complaint
            : args[0] == "sql" && await CommandLine.RunAsync(args, Silent, CancellationToken.None) is not 0 and var code
                ? $"it exits with {code}"
                : null;
    }

    [GeneratedRegex(
        @"(?<quote>')ccrctl (?<words>[^']+)'|(?<![\w.'-])ccrctl (?<words>\S.*?)(?=(?<!\.\.)[.,;:](\s|$)|[)<`""\n]|$)")]
    private static partial Regex PrintedCommand();

    [GeneratedRegex(@"(?<advice>\b(?i:run|see|check|use|with) )?'(?<words>[a-z-]+ [^'\n]+)'")]
    private static partial Regex Mention();

    [GeneratedRegex($"^(--data {SourceTexts.Sample} )?{SourceTexts.Sample}$")]
    private static partial Regex OnlyValues();

    [GeneratedRegex(@"^\s*(#|--|//|/?\*)")]
    private static partial Regex Comment();

    /// <summary>A value in a shell script, a systemd unit, JavaScript or an alert's template.</summary>
    [GeneratedRegex(@"\$\{[^}]*\}|\{\{.*?\}\}|\$\w+|%\w")]
    private static partial Regex Variable();
}
