using Ccr.Protocol.Messages;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>What a manager logs when it is stopped.</summary>
[Trait("Category", "Integration")]
public sealed class StopReportTests
{
    [Fact]
    public async Task AnActionInDoubtIsNamed()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync(configure: options => options.StopTimeoutMs = 200);
        await using var silent = await nodes.Tokyo.ServerAsync(
            "silent", 1, message => message is Prepare ? null : RawPeers.Obedient(message));
        await using var client = await nodes.Tokyo.SessionAsync(SessionRole.Client);
        client.Say(new TransOpen(1, ["silent", "osaka.files"], 0));
        TransOpenAck ack = await client.ExpectAsync<TransOpenAck>();
        client.Say(new TransClose(2, ack.Action, CloseAnswer.Done));
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(60));
        while ((await nodes.Osaka.StatusAsync()).Count("inDoubt") == 0)
        {
            limit.Token.ThrowIfCancellationRequested();
        }

        await nodes.Osaka.StopAsync();

        string line = await nodes.Osaka.Log.WaitForAsync("osaka has stopped");
        Assert.StartsWith("Warning", line);
        Assert.Contains($"1 are in doubt: {ack.Action}", line);
    }
}
