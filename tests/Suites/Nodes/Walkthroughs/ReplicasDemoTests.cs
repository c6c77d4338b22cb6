using System.Diagnostics;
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
        using Process process = Process.Start(
            new ProcessStartInfo(Environment.ProcessPath!, [demo, "replicas", "--short", "--json"])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
        Task<string> progress = process.StandardError.ReadToEndAsync();
        string json = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.True(process.ExitCode == 0, await progress);
        JsonNode report = JsonNode.Parse(json)!;
        Assert.Equal(0, (int)report["wrong"]!);
        Assert.True((int)report["confirmed"]! >= 100, json);
        Assert.Equal(2, report["events"]!.AsArray().Count);
    }
}
