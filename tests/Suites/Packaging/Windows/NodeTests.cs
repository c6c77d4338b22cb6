using System.Net;
using System.Net.Sockets;
using Ccr.Platforms.Support;
using Ccr.Windows.Support;

namespace Ccr.Windows;

/// <summary>The published programs, as an operator runs them.</summary>
[Collection(nameof(Wine))]
[Trait("Category", "Long")]
public sealed class NodeTests(Wine wine)
{
    [Fact]
    public async Task Two_nodes_commit_are_killed_recover_and_stop_in_order()
    {
        using WineNode osaka = new(wine, "osaka"), tokyo = new(wine, "tokyo", osaka.AsPeer);
        await TwoNodes.KillAndRecoverAsync(tokyo, osaka);
    }

    [Fact]
    public async Task Consoles_show_every_character_and_take_paths_as_they_are_typed()
    {
        using WineNode node = new(wine, "tokyo");
        await node.StartAsync();
        Assert.Contains($"ccrctl --data \"{node.Data}\" status", node.Process.Said);
        string typed = $"%SystemDrive%{node.Data[2..].ToUpperInvariant().Replace('\\', '/')}\"";

        await wine.RunAsync("ccrctl", "--data", typed, "run", @"tokyo.files:a\b write 東京");

        Assert.Equal("東京", node.Read(@"a\b"));
        string piped = await node.CtlAsync("trace", "1.1");
        Assert.Contains("─▶│", piped);
        Assert.DoesNotContain('\e', piped);
        Assert.Contains("─▶│", await wine.AtTerminalAsync($"--data '{node.Data}' trace 1.1"));
        Assert.Contains("─┬─", await wine.AtTerminalAsync($"--data '{node.Data}' status"));
        Assert.Contains("only on Linux", await wine.RunAsync(1, "ccrctl", "artemis", "list"));
    }

    [Theory]
    [InlineData("ccr-manager")]
    [InlineData("ccr-files")]
    public async Task Another_file_system_is_refused_in_words(string program) => Assert.Contains(
        "is on CDFS: only NTFS and ReFS", await wine.RunAsync(2, program, "--node", "a", "--data", Wine.Disc + "a"));

    [Fact]
    public async Task A_program_starts_in_its_own_folder() => Assert.Contains("Exit codes", await wine.RunAsync(
        "cmd", "/c", "cd", "/d", Wine.OnWindows(Published.Node), "&&", "ccrctl", "-h"));

    /// <summary>At a port: at a pipe, wine takes every client for the listener's own user.</summary>
    [Fact]
    public async Task A_user_who_is_no_administrator_gets_in_only_where_the_settings_say_so()
    {
        using WineNode osaka = new(wine, "osaka");
        using WineNode tokyo = new(wine, "tokyo", [.. osaka.AsPeer, "--access", "group=Users"]);
        await osaka.StartAsync();
        await tokyo.StartAsync();

        Assert.Contains("committed", await AsUserAsync(0, osaka, "run \"tokyo.files:a write 1\""));
        await AsUserAsync(1, tokyo, "run --retries 0 \"osaka.files:a write 1\"");
        await osaka.Process.SaysAsync("may not begin transactions");

        using TcpClient unknown = new(); // a process of Linux is nobody's for Windows
        await unknown.ConnectAsync(IPEndPoint.Parse(osaka.AsPeer[1].Split('=')[1]));
        await osaka.Process.SaysAsync("cannot identify its user");
    }

    private Task<string> AsUserAsync(int code, WineNode node, string command) => wine.RunAsync(
        code, "Ccr.WindowsApp", "as-user", $"\"{Wine.PathOf("ccrctl")}\" --data \"{node.Data}\" {command}");
}
