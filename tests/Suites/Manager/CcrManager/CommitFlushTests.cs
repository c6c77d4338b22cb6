using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>The flushed log records that the library's commit over two nodes waits for (docs/adr/0044).</summary>
public sealed class CommitFlushTests
{
    private static readonly string[] s_servers = ["tokyo.files", "osaka.files"];

    [Theory]
    [InlineData("TransOpen", "Commit", 2)]
    [InlineData("TransOpenSub", "Commit", 2)]
    [InlineData("TransOpen", "TransClose", 3)]
    public async Task OnlyTransCloseWaitsForTheForgetRecord(string begin, string end, int flushes)
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        await using CcrClient client = await CcrClient.ConnectAsync(nodes.Tokyo.Layout.ManagerSocket);
        await using AtomicAction action =
            begin == "TransOpen" ? await client.TransOpenAsync(s_servers) : await client.BeginAsync();
        foreach (string server in begin == "TransOpenSub" ? s_servers : [])
        {
            await action.TransOpenSubAsync(server);
        }

        CcrOutcome outcome = await (end == "Commit" ? action.CommitAsync() : action.TransCloseAsync());

        Assert.Equal((true, false, 1), (outcome.IsCommitted, outcome.IsUnconfirmed, nodes.OsakaCommits));
        Assert.Equal(flushes, await CountAsync(nodes, "forcedRecords"));
        await Until.TrueAsync(async () => await CountAsync(nodes, "live") == 0, "the commit is confirmed");
    }

    [Fact]
    public async Task DamageAtTheOtherNodeStillFailsTheCommit()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync(osakaServer: message => message is Commit order
            ? new Done(order.Server, order.Action, order.Branch, DoneOutcome.RolledBack, "It was undone.")
            : RawPeers.Obedient(message));
        await using CcrClient client = await CcrClient.ConnectAsync(nodes.Tokyo.Layout.ManagerSocket);
        await using AtomicAction action = await client.TransOpenAsync(s_servers);

        await Assert.ThrowsAsync<CcrDamageException>(() => action.CommitAsync());
    }

    private static async Task<long> CountAsync(TwoNodes nodes, string counter) =>
        (await nodes.Tokyo.StatusAsync()).Count(counter) + (await nodes.Osaka.StatusAsync()).Count(counter);
}
