using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>A list that is longer than a frame comes whole, in parts.</summary>
public sealed class LongListTests
{
    private const int Open = 12_000;

    [Fact]
    public async Task AListComesInPartsThatTogetherHaveEachActionOnce()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        await using var client = await manager.SessionAsync(SessionRole.Client);
        foreach (int[] some in Enumerable.Range(1, Open).Chunk(1_000))
        {
            client.SayAll(some.Select(i => new TransOpen(i, [], 0)));
            foreach (int _ in some)
            {
                await client.ExpectAsync<TransOpenAck>();
            }
        }

        await using var @operator = await manager.SessionAsync(SessionRole.Operator);
        @operator.Say(new AskActions(1, null, false, 100_000));
        var part = await @operator.ExpectAsync<Ccr.Protocol.Messages.Actions>();
        Assert.Equal((1, Open, true), (part.Reference, part.Total, part.More));
        HashSet<AtomicActionId> seen = [.. part.Items.Select(one => one.Action)];
        for (int reference = 2; part.More; reference++)
        {
            @operator.Say(new AskRest(reference));
            part = await @operator.ExpectAsync<Ccr.Protocol.Messages.Actions>();
            Assert.Equal(reference, part.Reference);
            Assert.All(part.Items, one => Assert.True(seen.Add(one.Action)));
        }

        Assert.Equal(Open, seen.Count);
        @operator.Say(new AskRest(99));
        RequestRefused refused = await @operator.ExpectAsync<RequestRefused>();
        Assert.Contains("request the list again", refused.Refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AnOperatorAsksForATryOfRecoveryNow()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        await using var @operator = await manager.SessionAsync(SessionRole.Operator);
        @operator.Say(new RecoverNow(1, null));
        Accomplished done = await @operator.ExpectAsync<Accomplished>();
        Assert.StartsWith("No branch is waiting", done.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AServerThatIsDownIsTheCauseWhereItsNodeCanBeReached()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        await using var client = await nodes.Tokyo.SessionAsync(SessionRole.Client);
        client.Say(new TransOpen(1, ["osaka.files"], 0)); // now there is a link
        await client.ExpectAsync<TransOpenAck>();
        client.Say(new TransOpen(2, ["osaka.accounts"], 0));
        ServerPlace place = Assert.Single((await client.ExpectAsync<TransOpenAck>()).Places);
        Assert.Contains(
            "No Server osaka.accounts runs at osaka, although that node is reachable", place.Refused!.Text,
            StringComparison.Ordinal);
        Assert.DoesNotContain("ccr-location", place.Refused.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ASilentLocationServerIsNamedAsACauseWhereItsManagerCanBeReached()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        await using var client = await nodes.Tokyo.SessionAsync(SessionRole.Client);
        client.Say(new TransOpen(1, ["osaka.files"], 0));
        await client.ExpectAsync<TransOpenAck>();
        await using var location = await RawPeer<SessionMessage>.ConnectAsync(
            "unix:" + nodes.Tokyo.Layout.ManagerSocket,
            message => message is Locate ask
                ? new Located(ask.Reference, ask.Server, null, new(RefusalCode.NodeUnreachable, "osaka is silent"))
                : null);
        location.Say(new Hello(1, SessionRole.Location, "test", "127.0.0.1:9"));
        await location.ExpectAsync<Welcome>();

        client.Say(new TransOpen(2, ["osaka.accounts"], 0));

        ServerPlace place = Assert.Single((await client.ExpectAsync<TransOpenAck>()).Places);
        Assert.EndsWith("check that ccr-location is running there.", place.Refused!.Text, StringComparison.Ordinal);
    }
}
