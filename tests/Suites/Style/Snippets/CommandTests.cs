using System.Text.RegularExpressions;

namespace Ccr.Snippets;

/// <summary>
/// Every command in the manual is one that the programs take. Those of a first hour are run, too: Processes, PageWalk.
/// </summary>
public sealed partial class CommandTests
{
    [Fact]
    public void The_programs_know_every_command()
    {
        (string At, string Text)[] commands =
        [
            .. from page in ManualPage.All
               from piece in ManualPage.PiecesOf(page)
               from command in ShellPieces.CommandsOf(piece)
               select ($"{page}:{command.Line}", command.Text),
        ];
        Assert.Contains(commands, c => c.Text.StartsWith("./ccr up ", StringComparison.Ordinal));
        None(from command in commands
             let complaint = ShellPieces.Complaint(command.Text)
             where complaint is not null
             select $"{command.At}: {command.Text}: {complaint}");
    }

    [Fact]
    public void The_programs_know_what_sentences_name() => None(
        from page in ManualPage.All
        from command in InText().Matches(ManualPage.Read(page))
        let complaint = ShellPieces.ComplaintInText(command.Groups["words"].Value)
        where complaint is not null
        select $"{page}: {command.Value}: {complaint}");

    [Fact]
    public void A_shell_reads_every_command() => None(
        from page in ManualPage.All
        from piece in ManualPage.PiecesOf(page)
        let commands = string.Join('\n', ShellPieces.CommandsOf(piece).Select(c => c.Text))
        where commands.Length > 0
        let complaint = ShellComplaint(commands)
        where complaint.Length > 0
        select $"{piece.At}: {complaint}");

    [Fact]
    public void A_fence_with_commands_says_so() => None(
        from page in ManualPage.All
        from piece in ManualPage.PiecesOf(page)
        where piece.Language.Length == 0 && piece.Lines.Any(line => Command().IsMatch(line))
        select $"{piece.At}: this fence has commands: begin it with ```sh or ```console");

    [Theory]
    [InlineData("./ccr ctl --data d trace 1.5", null)]
    [InlineData("./ccr ctl --data d trase 1.5", "trase")]
    [InlineData("ccrctl list --heid | head", "--heid")]
    [InlineData("./ccr up --node tokyo", "--data")]
    [InlineData("./ccr dance", "dance")]
    [InlineData("cp deploy/gone.json /etc", "deploy/gone.json")]
    public void A_mistake_is_named(string command, string? part)
    {
        string? complaint = ShellPieces.Complaint(command);
        Assert.Equal(part is null, complaint is null);
        Assert.Contains(part ?? "", complaint ?? "", StringComparison.Ordinal);
    }

    private static string ShellComplaint(string commands) =>
        new TestCommand("bash", "-n") { Input = commands }.Run(expected: null).Error;

    private static void None(IEnumerable<string> findings)
    {
        string[] all = [.. findings];
        Assert.True(all.Length == 0, string.Join('\n', all));
    }

    [GeneratedRegex(@"^(\$|\./ccr|ccrctl) ")]
    private static partial Regex Command();

    [GeneratedRegex(@"(?<!`)`(\./ccr ctl|ccrctl) (?<words>[^`]+)`")]
    private static partial Regex InText();
}
