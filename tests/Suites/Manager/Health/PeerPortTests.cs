using System.Text.Json.Nodes;
using Ccr.TestSupport;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Tests;

/// <summary>The link between two nodes is up, but a new connection fails.</summary>
[Trait("Category", "Integration")]
public sealed class PeerPortTests : TwoCheckedNodes
{
    [Theory]
    [InlineData("Manager", "osaka.files")]
    [InlineData("Location", "osaka.files")]
    [InlineData("Files", "osaka.files")]
    [InlineData("Files", "archive")]
    public async Task A_closed_port_is_reported_after_20_seconds_and_until_it_opens(string part, string fileServer)
    {
        Osaka.FileServer = fileServer;
        await StartLinkedAsync();
        Osaka.Firewall[part].Refuses = true;

        JsonNode problem = await Tokyo.ReportsAsync("port-unreachable", skipSeconds: 3);

        Assert.Equal("osaka", (string?)problem["subject"]);
        Assert.Contains($"'{part}'", (string?)problem["cause"], StringComparison.Ordinal);
        Assert.True((long)problem["ageMs"]! >= 20_000, $"{problem}");
        Assert.Single(await Tokyo.ProblemsAsync());
        Assert.Single(Tokyo.Manager.Log.Collector.GetSnapshot(), one => one.Id.Id == 1940);
        Osaka.Firewall[part].Refuses = false;
        Tokyo.Skip(10);
        await Tokyo.RecoversAsync();
    }

    [Fact]
    public async Task A_port_that_has_only_just_closed_is_no_problem()
    {
        await StartLinkedAsync();
        Osaka.Firewall["Files"].Refuses = true;
        Tokyo.Skip(6);

        await Task.Delay(TimeSpan.FromSeconds(2.5)); // the first probe has failed

        Assert.Empty(await Tokyo.ProblemsAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Healthy_nodes_report_nothing_and_log_no_warning(bool hasTls)
    {
        await StartLinkedAsync(hasTls);
        Tokyo.Manager.Log.Collector.Clear();
        Osaka.Manager.Log.Collector.Clear();
        Osaka.Firewall["Files"].Delay = TimeSpan.FromMilliseconds(50);

        for (int i = 0; i < 10; i++)
        {
            Tokyo.Skip(6);
            await Task.Delay(TimeSpan.FromMilliseconds(300));
            Assert.Empty(await Tokyo.ProblemsAsync());
        }

        Assert.DoesNotContain(
            Tokyo.Manager.Log.Collector.GetSnapshot().Concat(Osaka.Manager.Log.Collector.GetSnapshot()),
            one => one.Level >= LogLevel.Warning);
    }

    [Fact]
    public async Task Both_nodes_say_who_lacks_an_activated_certificate()
    {
        await StartLinkedAsync(hasTls: true);
        await Tokyo.CcrctlAsync("node", "renew");
        Assert.Equal(0, (await Tokyo.CcrctlAsync("node", "renew", "--activate")).Code);

        JsonNode here = await Tokyo.ReportsAsync("certificate-rejected");
        JsonNode there = await Osaka.ReportsAsync("certificate-rejected", skipSeconds: 1);

        Assert.Equal("osaka", (string?)here["subject"]);
        Assert.Contains("osaka does not accept", (string?)here["cause"], StringComparison.Ordinal);
        Assert.Contains("'tokyo'", (string?)there["cause"], StringComparison.Ordinal);
        Assert.Single(await Tokyo.ProblemsAsync());
        Assert.Equal(0, (await Osaka.CcrctlAsync("node", "trust", Tokyo.Manager.Layout.Tls.NodeCertificate)).Code);
        Tokyo.Skip(10);
        await Tokyo.RecoversAsync();
        await Osaka.RecoversAsync();
    }
}
