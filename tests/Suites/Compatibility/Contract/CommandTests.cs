using Ccr.Contract.Support;

namespace Ccr.Contract;

/// <summary>The commands, arguments and options of ccrctl and ccr-node, as --help lists them.</summary>
public sealed class CommandTests
{
    [Fact]
    [Needs("Linux")]
    public async Task Released_commands_and_options_still_exist()
    {
        using Scenario scenario = new();
        await AddAsync(scenario.Seen, []);
        RunningProgram node = scenario.Start(["ccr-node", "--help"]);
        Assert.Equal(0, await node.ExitCodeAsync());
        new HelpPage(node.Output).AddTo(scenario.Seen, "ccr-node");

        scenario.Seen.AssertContract("commands.txt");
    }

    private static async Task AddAsync(Observations seen, string[] command)
    {
        (int code, string output, string error) = await Scenario.CcrctlAsync([.. command, "--help"]);
        Assert.True(code == 0, error);
        HelpPage page = new(output);
        page.AddTo(seen, string.Join(' ', command.Prepend("ccrctl")));
        foreach (string subcommand in page.Commands)
        {
            await AddAsync(seen, [.. command, subcommand]);
        }
    }
}
