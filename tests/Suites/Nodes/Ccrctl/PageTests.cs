using System.CommandLine;
using System.Text.RegularExpressions;

namespace Ccr.Ccrctl.Tests;

/// <summary>docs/reference/ccrctl.md names every command that there is.</summary>
public sealed class PageTests
{
    [Fact]
    public void Every_command_stands_in_the_page()
    {
        string page = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "ccrctl.md"));
        Terminal terminal = new(TextWriter.Null, TextWriter.Null, TextReader.Null, interactive: false);
        string[] commands = [.. Leaves(CommandLine.Create(terminal), "")];
        Assert.True(commands.Length > 20, "the commands were found");
        Assert.All(commands, command => Assert.Matches($"`{Regex.Escape(command)}[ `]", page));
    }

    private static IEnumerable<string> Leaves(Command command, string path) => command.Subcommands.Count == 0
        ? [path]
        : command.Subcommands.SelectMany(below => Leaves(below, $"{path} {below.Name}".Trim()));
}
