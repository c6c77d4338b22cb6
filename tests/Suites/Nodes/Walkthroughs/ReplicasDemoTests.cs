using System.Text.Json.Nodes;

namespace Ccr.Walkthroughs;

/// <summary>./ccr demo replicas: a replica of a shop and one of its service are killed with their disks.</summary>
[Trait("Category", "Long")]
[Needs("nginx postgres ip checkpoints")]
public sealed class ReplicasDemoTests
{
    [Fact]
    public async Task The_ledger_agrees_with_all_databases_and_no_lock_is_left()
    {
        string demo = ThisBuild.OutputOf("Ccr.Demo", "ccr-demo.dll");
        TestCommand command = new(ThisBuild.Dotnet, demo, "replicas", "--short", "--json");
        string json = (await command.RunAsync()).Output;

        JsonNode report = JsonNode.Parse(json)!;
        Assert.Equal(0, (int)report["wrong"]!);
        Assert.True((int)report["confirmed"]! >= 100, json);
        Assert.Equal(2, report["events"]!.AsArray().Count);
    }
}
