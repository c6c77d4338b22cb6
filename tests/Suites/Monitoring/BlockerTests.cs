using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.Client;
using Ccr.Resources.Files;

namespace Ccr.Monitoring.Tests;

/// <summary>A program at tokyo keeps a lock on a file of osaka. The operator finds it, and ends it.</summary>
[Trait("Category", "Long")]
public sealed class BlockerTests : IAsyncLifetime
{
    private const string Program = "<b>shop</b>";

    private readonly TestNode _osaka = new("osaka");
    private readonly TestNode _tokyo;
    private readonly CcrFiles _files = new();
    private CcrClient _hung = null!, _other = null!;
    private AtomicAction _blocker = null!;

    public BlockerTests() => _tokyo = new("tokyo", _osaka.AsPeer);

    public async ValueTask InitializeAsync()
    {
        await Task.WhenAll(_osaka.StartAsync(), _tokyo.StartAsync());
        _hung = await CcrClient.ConnectAsync(_tokyo.Layout.ManagerSocket, new CcrClientOptions { Program = Program });
        _other = await CcrClient.ConnectAsync(_osaka.Layout.ManagerSocket);
        await Eventually.PassesAsync(
            async () => _blocker = await _hung.TransOpenAsync(["tokyo.files", "osaka.files"], TimeSpan.FromHours(1)));
        await _files.ReplaceTextAsync(_blocker, "osaka.files", "stock", "1");
    }

    public async ValueTask DisposeAsync()
    {
        await _files.DisposeAsync();
        await _hung.DisposeAsync();
        await _other.DisposeAsync();
        _tokyo.Dispose();
        _osaka.Dispose();
    }

    [Fact]
    public async Task Ccrctl_shows_it_at_both_nodes_and_rolls_it_back_at_the_subordinate()
    {
        string id = $"{_blocker.Id}";
        await FailOnTheLockAsync();
        await FailOnTheLockAsync();
        await Eventually.PassesAsync(async () =>
        {
            await using AtomicAction waiter = await _other.TransOpenAsync(["osaka.files"]);
            Task waiting = _files.ReplaceTextAsync(waiter, "osaka.files", "stock", "2");
            string ofWaiter = await CcrctlAsync(_osaka, 0, "show", $"{waiter.Id}");
            string ofBlocker = await CcrctlAsync(_tokyo, 0, "show", id);
            await Assert.ThrowsAsync<CcrRefusedException>(() => waiting);
            Assert.Contains($"for osaka.files:stock, which {id} holds", ofWaiter);
            Assert.Contains($"osaka.files:stock, exclusive; waiting: {waiter.Id}; failed requests: ", ofBlocker);
        });

        foreach (TestNode node in new[] { _tokyo, _osaka })
        {
            JsonNode one = JsonNode.Parse(await CcrctlAsync(node, 0, "list", "--json"))!["actions"]![0]!;
            Assert.Equal(
                (id, Program, Environment.ProcessId, Environment.UserName, "stock"),
                ($"{one["action"]}", $"{one["program"]}", (int)one["process"]!, $"{one["user"]}",
                    $"{one["locks"]![0]!["name"]}"));
            string piped = await CcrctlAsync(node, 0, "list");
            Assert.StartsWith("transaction\tsuperior\tstate\tage\toutcome\tbranches\tnote\n", piped);
            StringWriter screen = new();
            await CommandLine.RunAsync(
                ["--data", node.Layout.Root, "list"], new(screen, screen, TextReader.Null, interactive: true), default);
            Assert.All([$"{Environment.ProcessId}", "osaka.files:stock"], one => Assert.Contains(one, $"{screen}"));
        }

        await CcrctlAsync(_osaka, 0, "rollback", id);

        await _osaka.CommitAsync("osaka");
        await Eventually.PassesAsync(async () => Assert.Contains(
            $"\tasked\tThe operator {Environment.UserName} at osaka", await CcrctlAsync(_tokyo, 0, "rollbacks")));
        CcrRolledBackException told =
            await Assert.ThrowsAsync<CcrRolledBackException>(async () => await _blocker.CommitAsync());
        Assert.Contains($"The operator {Environment.UserName} at osaka", told.Message);
        Assert.Matches($"{Environment.UserName} says: rollback {id}", _osaka.Output);
        JsonArray groups = JsonNode.Parse(await CcrctlAsync(_osaka, 0, "rollbacks", "--json"))!["rollbacks"]!.AsArray();
        JsonNode victims = Assert.Single(groups, one => $"{one!["code"]}" == "deadlock")!;
        Assert.InRange((int)victims["count"]!, 3, int.MaxValue);
        Assert.Contains(id, $"{victims["reason"]}");
        await CcrctlAsync(_osaka, 1, "rollback", "tokyo:9.9");
    }

    [Fact]
    [Needs("chromium")]
    public async Task The_console_shows_it_with_the_rollbacks_and_the_Servers()
    {
        await FailOnTheLockAsync();
        await using Browser browser = await Browser.OpenAsync(_osaka.Url);
        string open = Browser.Section("Open transactions"), rollbacks = Browser.Section("Recent rollbacks");

        await browser.ShowsAsync(
            open, $"{_blocker.Id}", Program, $"process {Environment.ProcessId}", $"user {Environment.UserName}",
            "tokyo.files", "osaka.files:stock", "1 failed request");
        await browser.ShowsAsync(rollbacks, "deadlock", $"{_blocker.Id}");
        await browser.ShowsAsync(Browser.Section("Servers"), "osaka.files", "connected");
        await browser.InspectAsync("blocker");
        await browser.Page.SetViewportAsync(new() { Width = 360, Height = 740 });
        await browser.InspectAsync("blocker-narrow");

        await CcrctlAsync(_tokyo, 0, "rollback", $"{_blocker.Id}");

        await browser.ShowsAsync(open, "osaka has none");
        await browser.ShowsAsync(rollbacks, $"The operator {Environment.UserName} at tokyo");
    }

    private static async Task<string> CcrctlAsync(TestNode node, int code, params string[] arguments)
    {
        StringWriter text = new();
        Terminal pipe = new(text, text, TextReader.Null, interactive: false);
        int actual = await CommandLine.RunAsync(["--data", node.Layout.Root, .. arguments], pipe, default);
        Assert.True(actual == code, $"ccrctl {string.Join(' ', arguments)} has the exit code {actual}: {text}");
        return text.ToString();
    }

    private async Task FailOnTheLockAsync()
    {
        await using AtomicAction victim = await _other.TransOpenAsync(["osaka.files"]);
        await Assert.ThrowsAsync<CcrRefusedException>(
            () => _files.ReplaceTextAsync(victim, "osaka.files", "stock", "2"));
    }
}
