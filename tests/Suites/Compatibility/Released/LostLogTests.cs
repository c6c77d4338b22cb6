using Ccr.Ccrctl;

namespace Ccr.Released.Tests;

/// <summary>
/// A node whose log is lost goes on with a new one, and what was promised to the old log is ended by hand.
/// </summary>
[Trait("Category", "Integration")]
public sealed class LostLogTests
{
    [Theory]
    [InlineData("--commit", "82")]
    [InlineData("--rollback", "75")]
    public async Task What_was_promised_to_a_lost_log_is_ended_by_hand_and_served_again(string how, string balance)
    {
        using StoredNodes stored = await StoredNodes.UnpackAsync();
        await SayAsync(stored.Osaka, "node", "new-log", "--yes", "--i-know");
        Assert.Contains("tokyo:1.7", await SayAsync(stored.Osaka, "node", "promises"), StringComparison.Ordinal);

        await SayAsync(stored.Osaka, "node", "promises", "tokyo:1.7", how, "--yes", "--i-know");

        Assert.DoesNotContain("tokyo:1.7", await SayAsync(stored.Osaka, "node", "promises"), StringComparison.Ordinal);
        await using RunningNode osaka = await RunningNode.StartAsync("osaka", stored.Osaka, stored.OsakaAddress);
        string read = await SayAsync(stored.Osaka, "run", "osaka.files:accounts/bob read");
        Assert.Contains($"osaka.files:accounts/bob  {balance}", read, StringComparison.Ordinal);
    }

    private static async Task<string> SayAsync(string data, params string[] command)
    {
        StringWriter output = new(), error = new();
        Terminal terminal = new(output, error, TextReader.Null, interactive: false);
        int code = await CommandLine.RunAsync(["--data", data, .. command], terminal, CancellationToken.None);
        Assert.True(code == 0, error.ToString());
        return output.ToString();
    }
}
