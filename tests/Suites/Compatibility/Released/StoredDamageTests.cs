using System.Text.Json.Nodes;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Released.Tests;

/// <summary>
/// Two nodes of release 44657c39 were killed. The Server tokyo.mixed has committed tokyo:1.1 in one phase, with damage.
/// The Server osaka.lost has not confirmed the commit of tokyo:1.2, and an operator has declared it gone. Each node has
/// its Server in the file location.servers.
/// </summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz")]
public sealed class StoredDamageTests
{
    private const string Mix = "tokyo:1.1 committed, mix at tokyo: Server tokyo.mixed: One of two rows was lost.";
    private const string Hazard = "tokyo:1.2 committed, hazard at osaka: Server osaka.lost: "
        + "It has not confirmed its commit, and root has declared it gone.";

    [Fact]
    public async Task The_damage_is_listed_and_the_stored_servers_are_away()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("nodes", ServerArchive.Seventh);
        Assert.Contains(
            "Server osaka.lost is gone", (await machine.AskAsync("osaka", "log", "dump")).Output,
            StringComparison.Ordinal);

        await machine.StartNodeAsync("osaka");
        await machine.StartNodeAsync("tokyo");

        Assert.Equal([Hazard], await DamageAsync(machine, "osaka"));
        Assert.Equal([Mix, Hazard], await DamageAsync(machine, "tokyo"));
        await using CcrClient client = await CcrClient.ConnectAsync(machine.PathOf("tokyo/manager.sock"));

        // Until both Location Servers have settled, every unknown name gets a transient error.
        RefusalCode code = default;
        await Until.TrueAsync(
            async () => (code = await RefusalAsync(client, "osaka.never")) == RefusalCode.NoSuchServer,
            () => $"A name that no node has had gives {code}.", Wait.Limit * 4);
        Assert.Equal(RefusalCode.ServerLost, await RefusalAsync(client, "tokyo.mixed"));
        Assert.Equal(RefusalCode.ServerLost, await RefusalAsync(client, "osaka.lost"));
    }

    private static async Task<RefusalCode> RefusalAsync(CcrClient client, string server) =>
        (await Assert.ThrowsAsync<CcrRefusedException>(() => client.TransOpenAsync([server]))).Refusal.Code;

    private static async Task<string[]> DamageAsync(OriginalMachine machine, string node) =>
    [
        .. JsonNode.Parse((await machine.AskAsync(node, "list", "--held", "--json")).Output)!["actions"]!.AsArray()
            .SelectMany(action => action!["damages"]!.AsArray().Select(
                one => $"{action["action"]} {action["outcome"]}, {one!["kind"]} at {one["node"]}: {one["text"]}"))
            .Order(StringComparer.Ordinal),
    ];
}
