using System.Text.Json.Nodes;
using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>
/// Two nodes of release 2f236be were killed. tokyo:2.1 is committed at tokyo and in doubt at osaka. An operator rolled
/// back tokyo:1.2 at osaka, against the decision. tokyo trusts osaka's next certificate, which is not in use yet.
/// </summary>
[Needs("checkpoints ip xz")]
[Trait("Category", "Integration")]
public sealed class KilledNodesTests
{
    [Fact]
    public async Task The_nodes_recover_and_keep_their_damage_reports_traces_and_certificates()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("nodes");
        Assert.Equal(0, (await machine.AskAsync("tokyo", "log", "verify")).Code);
        Assert.Equal(0, (await machine.AskAsync("osaka", "log", "verify")).Code);

        ServiceProcess osaka = await machine.StartNodeAsync("osaka");
        await HoldsAsync(machine, "osaka", "tokyo:1.2 damaged", "tokyo:2.1 in doubt");
        await machine.StartNodeAsync("tokyo");
        await HoldsAsync(machine, "osaka", "tokyo:1.2 damaged");
        await HoldsAsync(machine, "tokyo", "tokyo:1.2 damaged");
        await FilesAreAsync(machine, "70 80 2 1");
        Assert.Contains(
            "C-COMMIT-RI", (await machine.AskAsync("tokyo", "trace", "1.1")).Output, StringComparison.Ordinal);

        Assert.Equal(0, (await machine.AskAsync("osaka", "node", "renew", "--activate")).Code);
        osaka.Kill();
        await osaka.Exited;
        await machine.StartNodeAsync("osaka");
        await machine.LocateAsync("tokyo", "osaka.files");
        await machine.AssertExitsAsync(0, machine.Start(
            "ccrctl", "--data", "tokyo", "run", "tokyo.files:alice expect 70", "osaka.files:bob write 81"));
        await FilesAreAsync(machine, "70 81 2 1");
    }

    private static Task FilesAreAsync(OriginalMachine machine, string expected)
    {
        string[] files = ["tokyo/files/alice", "osaka/files/bob", "tokyo/files/carol", "osaka/files/dave"];
        return Until.TrueAsync(
            () => string.Join(' ', files.Select(file => Read(machine.PathOf(file)))) == expected,
            $"alice, bob, carol and dave have {expected}", limitMs: 120_000);
    }

    private static string? Read(string path)
    {
        try
        {
            return File.ReadAllText(path).Trim();
        }
        catch (IOException)
        {
            return null; // the file server is replacing it
        }
    }

    private static Task HoldsAsync(OriginalMachine machine, string node, params string[] expected) =>
        Until.TrueAsync(
            async () => JsonNode.Parse((await machine.AskAsync(node, "list", "--held", "--json")).Output)!["actions"]!
                .AsArray()
                .Select(one => $"{one!["action"]} {(one["damages"]!.AsArray().Count > 0 ? "damaged" : one["outcome"])}")
                .Order(StringComparer.Ordinal).SequenceEqual(expected),
            $"{node} holds {string.Join(", ", expected)}", limitMs: 120_000);
}
