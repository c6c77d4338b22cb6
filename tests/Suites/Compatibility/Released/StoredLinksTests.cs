using System.Text.Json.Nodes;
using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>Pairs of nodes of release 3ea278a1 were killed after the superior's commit record.</summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz")]
public sealed class StoredLinksTests
{
    [Fact]
    public async Task Nodes_with_a_shared_certificate_finish_their_commit_over_tls()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("shared", ServerArchive.Fifth);
        ServiceProcess subordinate = await machine.StartNodeAsync("ccr-1");
        await ListsAsync(machine, "ccr-1", "in doubt");

        await machine.StartNodeAsync("ccr-0");

        await ListsAsync(machine, "ccr-0");
        await ListsAsync(machine, "ccr-1");
        await machine.WaitForOutputAsync(subordinate, "(ccr, TLS)");
        await machine.LocateAsync("ccr-0", "ccr-1.files");
        await machine.AssertExitsAsync(0, machine.Start(
            "ccrctl", "--data", "ccr-0", "run", "ccr-0.files:alice expect 70", "ccr-1.files:bob expect 80"));
    }

    /// <summary>Each node has the other as an OSI partner. The branch at osaka is in samples/CounterServer.</summary>
    [Fact]
    public async Task The_branch_with_an_osi_partner_commits()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("osi", ServerArchive.Fifth);
        machine.Start("ccr-node", "--config", "osaka.json");
        await ListsAsync(machine, "osaka", "in doubt");
        ServiceProcess counter = machine.Start("counter-server", "osaka", "osaka");
        await machine.WaitForOutputAsync(counter, "is at 0");

        machine.Start("ccr-node", "--config", "tokyo.json");

        await ListsAsync(machine, "osaka");
        await ListsAsync(machine, "tokyo");
        Assert.Equal("70", await File.ReadAllTextAsync(machine.PathOf("tokyo/files/alice")));
        counter.Kill();
        await counter.Exited;
        await machine.WaitForOutputAsync(machine.Start("counter-server", "osaka", "osaka"), "is at 1");
    }

    private static Task ListsAsync(OriginalMachine machine, string node, params string[] outcomes) => Until.TrueAsync(
        async () => await machine.AskAsync(node, "list", "--json") is (_, ['{', ..] json)
            && JsonNode.Parse(json)!["actions"]?.AsArray().Select(one => $"{one!["outcome"]}")
                .SequenceEqual(outcomes) == true,
        $"{node} lists [{string.Join(", ", outcomes)}]", 120_000);
}
