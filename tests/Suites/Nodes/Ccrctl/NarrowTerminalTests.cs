using System.Text.RegularExpressions;
using Ccr.Ccrctl.Commands;
using Ccr.Ccrctl.FileSteps;
using Ccr.Protocol.Machine;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Tests;

/// <summary>A terminal of 80 columns gets whole words.</summary>
public sealed partial class NarrowTerminalTests : IDisposable
{
    private static readonly string[] Columns =
        ["slot", "status", "owner", "liveness", "epoch", "unfinished", "in doubt", "databases", "note"];

    private readonly StringWriter _screen = new();

    private string[] Shown => Escape().Replace(_screen.ToString(), "").ReplaceLineEndings("\n").Split('\n');

    public void Dispose() => _screen.Dispose();

    [Theory]
    [InlineData("web-r1", "orders, stock", "")]
    [InlineData("web-r1", "orders", "0123456789ABCDEF0123456789ABCDEF0123456789ABCDEF0123456789ABCDEF")]
    [InlineData("web-r1", "orders, stock, billing, shipping, returns, audit", "")]
    [InlineData("contoso-order-a1b2c3-r12", "orders, stock", "Its log was written by a newer release of Ccr.")]
    public void A_wide_table_keeps_every_word_whole(string slot, string databases, string note)
    {
        string[] row = [slot, "taken", "0123456789abcdef", "stopped", "3", "0", "0", databases, note];

        Screen().Table(Columns, [row], "", details: ["owner", "epoch"]);

        string shown = Escape().Replace(_screen.ToString(), "");
        Assert.All(shown.Split('\n'), line => Assert.InRange(line.Length, 0, 80));
        Assert.All(
            $"{slot} liveness unfinished stopped {databases} {note}".Split(' '), word => Assert.Contains(word, shown));
    }

    [Theory]
    [InlineData(70)]
    [InlineData(120)]
    public void A_branch_name_that_is_too_long_for_its_column_gets_a_line_of_its_own(int length)
    {
        string name = new('n', length);

        Screen().Table(["database", "name", "the log says"], [["orders", name, "no commit record"]], "");

        Assert.Equal(
            ["database     orders", "name", name, "the log says no commit record"],
            Shown.Select(line => line.TrimEnd()).Where(line => line.Length > 0));
    }

    [Theory]
    [InlineData("node init tokyo")]
    [InlineData("node init tokyo", "node renew")]
    [InlineData("node init tokyo", "node renew", "node renew --activate")]
    [InlineData("node init tokyo --a-mistyped-option-with-a-name-of-some-length --and-another-mistyped-one")]
    [InlineData("sql a-database-engine-that-nobody-knows --user shop")]
    public async Task The_text_of_a_command_fits(params string[] commands)
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("ccrctl-");
        foreach (string command in commands)
        {
            _screen.GetStringBuilder().Clear();
            await CommandLine.RunAsync(["--data", data.FullName, .. command.Split(' ')], Screen(), default);
        }

        data.Delete(recursive: true);
        Assert.NotEmpty(Shown[0]);
        Assert.All(
            Shown.Where(line => !line.Contains(data.Name, StringComparison.Ordinal)),
            line => Assert.True(line.Length <= 80, line));
    }

    [Fact]
    public void The_text_after_the_help_fits() => Assert.All(
        string.Concat(FileStep.Grammar, ExitCodes.Help, CheckCommand.ExitCodeHelp, ArtemisUpCommand.ExitCodeHelp)
            .Split(['\r', '\n']),
        line => Assert.True(line.Length <= 80, line));

    [Fact]
    public void A_sentence_is_broken_between_words_and_a_command_is_not()
    {
        const string Command = "ccrctl resolve-orphan --database orders --name ccr1/web-r1/1.42 --rollback";

        Screen().Line($"The database orders has a prepared branch that no log knows, and that holds locks: {Command}");

        Assert.Equal(
            ["The database orders has a prepared branch that no log knows, and that holds", "locks:", Command, ""],
            _screen.ToString().Split(Environment.NewLine));
    }

    [Theory]
    [InlineData("{\"a\": \"b c\"}")]
    [InlineData("  ROLLBACK PREPARED 'a b';")]
    [InlineData("0.1   | a b |")]
    public void Data_is_never_broken(string line) => Assert.Equal(line, WordWrap.Of(line, columns: 5));

    [Fact]
    public void Every_protocol_state_has_words()
    {
        string[] codes = [.. Enum.GetNames<SuperiorState>(), .. Enum.GetNames<SubordinateState>()];

        Assert.All(codes, code => Assert.Matches("^[a-z ,-]+$", StateWords.Of(code)));
        Assert.Equal("prepared, disconnected", StateWords.Of("Ready/DU"));
        Assert.Equal("rolling back (ended)", StateWords.Of("RollingBack/I"));
    }

    [Theory]
    [InlineData(true, "warning: takeover-failed web-r1")]
    [InlineData(false, "warning: takeover-failed web-r1 at web-r1")]
    public void A_terminal_gets_the_name_of_a_slot_once(bool isTerminal, string heading)
    {
        HealthProblem problem = new(ProblemKinds.TakeoverFailed, HealthLevel.Warning, "web-r1", "It is gone.", "");

        CheckCommand.Print(
            new Terminal(_screen, _screen, TextReader.Null, isTerminal),
            new NodeHealth(0, "orders", [problem with { Node = "web-r1" }], []), wantsJson: false);

        Assert.Contains(heading, _screen.ToString().Split(Environment.NewLine));
    }

    [GeneratedRegex(@"\e\[[0-9;]*m")]
    private static partial Regex Escape();

    private Terminal Screen()
    {
        Terminal terminal = new(_screen, _screen, TextReader.Null, interactive: true) { Wraps = (true, true) };
        terminal.Console.Profile.Width = 80;
        return terminal;
    }
}
