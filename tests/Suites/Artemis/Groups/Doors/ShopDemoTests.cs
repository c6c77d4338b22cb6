using System.Text.Json.Nodes;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>./ccr demo artemis: nginx, Python and PostgreSQL lose a machine, and then the one that took over.</summary>
[Needs("nginx postgres /usr/lib/python3/dist-packages/psycopg2/__init__.py")]
[Trait("Category", "Long")]
public sealed class ShopDemoTests
{
    [Fact]
    public async Task Every_acknowledged_order_is_in_the_database_once()
    {
        string demo = ThisBuild.OutputOf("Ccr.Demo", "ccr-demo.dll");
        string losses = Environment.GetEnvironmentVariable("CCR_ARTEMIS_MACHINES") ?? "2";
        TestCommand command = new(ThisBuild.Dotnet, demo, "artemis", "--losses", losses, "--json");
        string json = (await command.RunAsync()).Output;

        JsonNode report = JsonNode.Parse(json)!;
        Assert.Equal(0, (int)report["wrong"]!);
        Assert.True((int)report["acknowledged"]! >= 40 && (int)report["reset"]! > 0, json);
        Assert.Equal(losses, $"{report["pausesMs"]!.AsArray().Count}");
    }
}
