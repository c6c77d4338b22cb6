using System.Net;
using System.Net.Sockets;
using Ccr.AtomicActionLog;
using Ccr.Ccrctl.Nodes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>A manager waits for its peers before it acts on its log. Operators can connect meanwhile.</summary>
[Trait("Category", "Integration")]
public sealed class StartingManagerTests
{
    [Fact]
    public async Task An_operator_sees_the_transactions_of_the_log_while_a_peer_is_silent()
    {
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        await using ManagerFixture tokyo =
            await ManagerFixture.StartAsync("tokyo", options => options.Peers["osaka"] = $"{silent.LocalEndpoint}");
        await tokyo.StopAsync();
        await tokyo.CrashAsync();
        AtomicActionId action = AppendCommit(tokyo, $"{silent.LocalEndpoint}");

        Task starting = tokyo.StartAsync();
        await using OperatorClient asker = await OperatorClient.ConnectAsync(tokyo.Layout, CancellationToken.None);
        Actions listed = await asker.ActionsAsync(null, held: false, limit: 10, CancellationToken.None);
        await starting;

        Assert.Equal(action, Assert.Single(listed.Items).Action);
    }

    private static AtomicActionId AppendCommit(ManagerFixture manager, string osakaAddress)
    {
        NodeName node = NodeName.Parse(manager.Node);
        AtomicActionId action = new(AeTitle.Of(node), Suffix.OfCounter(1, 1));
        Subordinate osaka = new(NodeName.Parse("osaka"), new(AeTitle.Of(node), Suffix.OfInteger(1)), osakaAddress);
        using FasterAtomicActionLog log = FasterAtomicActionLog.Open(
            new LogOptions { Directory = manager.Layout.LogDirectory, Node = node, AllowVolatileDirectory = true });
        log.Append(new LogCommit(action, null, null, [osaka], []));
        return action;
    }
}
