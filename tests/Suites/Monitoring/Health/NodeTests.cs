using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Health.Tests;

/// <summary>Problems of one node, without peers or databases.</summary>
[Trait("Category", "Long")]
public sealed class NodeTests(ITestOutputHelper output) : HealthTest(output)
{
    [Fact]
    public async Task An_expiring_certificate_and_a_quarantined_transaction_come_and_go()
    {
        NodeLayout layout = new(PathOf("tokyo"));
        layout.CreateRoot();
        layout.Tls.Create(NodeName.Parse("tokyo"), null, DateTimeOffset.UtcNow.AddYears(-10).AddDays(30));
        await File.WriteAllTextAsync(PathOf("tokyo/held"), "osaka:1.1 an internal error\n");
        Running node = await StartNodeAsync("tokyo");
        Views views = await WatchNodeAsync(node);
        Assert.Contains("node renew", await views.ShowAsync("Degraded", "certificate-expiry", "quarantined"));

        await node.CcrctlAsync(0, "node", "renew");
        await node.CcrctlAsync(0, "node", "renew", "--activate");
        await views.ShowAsync("Degraded", "quarantined");

        await node.CcrctlAsync(0, ["forget", "osaka:1.1", .. Confirmed]);
        await node.StopAsync();
        await StartNodeAsync("tokyo");
        await views.HealthyAsync();
    }
}
