using System.Text.Json.Nodes;
using Ccr.Protocol.Names;

namespace Ccr.Monitoring.Tests;

/// <summary>One of three nodes dies during a commit. Prometheus and a browser watch another one.</summary>
[Trait("Category", "Long")]
[Needs("chromium prometheus promtool openssl setpriv")]
public sealed class IncidentTests
{
    private const string Alert = """ALERTS{alertname="CcrInDoubt",alertstate="firing",ccr_node="osaka"}""";

    [Fact]
    public async Task A_transaction_in_doubt_fires_an_alert_and_shows_in_the_console_until_it_is_recovered()
    {
        using TestNode osaka = new("osaka");
        using TestNode tokyo = new("tokyo", osaka.AsPeer), nagoya = new("nagoya", osaka.AsPeer);
        using PrometheusServer prometheus = new();
        TrustEachOther(osaka, tokyo, nagoya);
        await Task.WhenAll(
            osaka.StartAsync(), nagoya.StartAsync(), tokyo.StartAsync("after-force:log-commit@2"),
            prometheus.StartAsync(osaka));
        await using Browser browser = await Browser.OpenAsync(osaka.Url);
        await browser.ShowsAsync("main", "Nothing is wrong", "3 of 3", "Throughput");
        await browser.ShowsAsync("#recent", await tokyo.CommitAsync("tokyo", "osaka", "nagoya"), "committed");

        string id = await tokyo.DieInCommitAsync("tokyo", "osaka", "nagoya");

        await browser.ShowsAsync(Browser.Section("In doubt or damaged"), id, "osaka.files");
        await ShowWaitingWriterAsync(osaka, browser);
        await browser.ShowsAsync("#problems", "In doubt", $"ccrctl --data {osaka.Layout.Root} ");
        await browser.InspectAsync("three-nodes");
        await prometheus.FindsAsync(Alert);
        await prometheus.FindsAsync("ccr_transactions_in_doubt == 1 and ccr_transactions_in_doubt_age_seconds >= 10");
        Assert.Equal(["ok\n", "ok\n"], [await osaka.GetAsync("healthz"), await osaka.GetAsync("readyz")]);
        await Tool.SucceedsAsync(["promtool", "check", "metrics"], await osaka.GetAsync("metrics"));
        await QueryDashboardAsync(prometheus);

        await tokyo.StartAsync();

        await browser.ShowsAsync("h1", "Nothing is wrong");
        await OpenChartByKeyboardAsync(browser, id);
        await prometheus.FindsAsync($"up == 1 and on () absent({Alert})");
    }

    private static async Task ShowWaitingWriterAsync(TestNode osaka, Browser browser)
    {
        Task shown = browser.ShowsAsync(Browser.Section("In doubt or damaged"), "1 file request");
        while (!shown.IsCompleted)
        {
            await Assert.ThrowsAnyAsync<Client.CcrException>(() => osaka.CommitAsync("osaka"));
        }

        await shown;
    }

    private static async Task OpenChartByKeyboardAsync(Browser browser, string id)
    {
        await browser.Page.Keyboard.PressAsync("Tab");
        await browser.Page.Keyboard.PressAsync("Tab");
        await browser.Page.Keyboard.TypeAsync($" {id}\n");
        await browser.ShowsAsync("dialog[open] .scroll", "manager tokyo", "osaka.files", "C-READY-RI", "C-RECOVER");
        await browser.InspectAsync("sequence-chart");
        await browser.Page.Keyboard.PressAsync("Escape");
        await browser.Page.WaitForSelectorAsync("#find-id:focus");
    }

    /// <summary>Every query is valid, and has data unless it is about something that this node lacks.</summary>
    private static async Task QueryDashboardAsync(PrometheusServer prometheus)
    {
        string[] lacking = ["ccr_action_", "ccr_commit_", "ccr_database_", "ccr_artemis_"];
        foreach (JsonNode? target in JsonNode.Parse(RulesTests.Dashboard)!["panels"]!.AsArray()
            .SelectMany(panel => panel!["targets"]!.AsArray()))
        {
            string query = ((string)target!["expr"]!).Replace("$instance", ".*").Replace("$__rate_interval", "5m");
            await (lacking.Any(query.Contains) ? prometheus.QueryAsync(query) : prometheus.FindsAsync(query));
        }
    }

    private static void TrustEachOther(params TestNode[] nodes)
    {
        foreach (TestNode node in nodes)
        {
            node.Layout.Tls.Create(NodeName.Parse(Path.GetFileName(node.Layout.Root)), null, DateTimeOffset.UtcNow);
        }

        foreach ((TestNode node, TestNode other) in from a in nodes from b in nodes where a != b select (a, b))
        {
            node.Layout.Tls.Trust(other.Layout.Tls.NodeCertificate).Dispose();
        }
    }
}
