using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;
using Ccr.Transport;

namespace Ccr.CcrManager.Tests;

/// <summary>Programs of release 0.2.0 know the deposit socket, which this manager does not have.</summary>
[Needs("Linux")]
public sealed class DepositTests
{
    private static readonly AeTitle Tokyo = AeTitle.Of(NodeName.Parse("tokyo"));
    private static readonly ApplicationBranch[] Branches = [new("orders", new(Tokyo, Suffix.OfInteger(1)), "pid=7")];

    [Fact]
    public async Task A_Client_that_offers_a_deposit_is_declined_and_commits_on_its_session()
    {
        await using ManagerFixture manager =
            await ManagerFixture.StartAsync("tokyo", options => options.StopTimeoutMs = 0);
        await using RawPeer<SessionMessage> database = await manager.SessionAsync(SessionRole.Server);
        await database.Say(new Register(1, "orders", "database/postgresql", 1, [])).ExpectAsync<Registered>();
        database.Say(new Found("orders", [], true));
        await using RawPeer<SessionMessage> client = await manager.SessionAsync(SessionRole.Client);

        Assert.Null(Deposit.TryConnect(manager.Layout.DepositSocket));
        Leased leased = await client.Say(new LeaseActions(1, 16, 0) { Deposit = "key" }).ExpectAsync<Leased>();
        Assert.False(leased.HasDeposit);

        AtomicActionId action = new(Tokyo, Suffix.OfCounter(leased.Epoch, (ulong)leased.First));
        client.SayAll(
        [
            new Enlist(action, null, 60_000, Branches), new Prepared(action, null, Branches),
            new TransClose(2, action, CloseAnswer.Decided),
        ]);
        Assert.Equal(action, (await client.ExpectAsync<DoneCommit>()).Action);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1_900)]
    public void A_full_deposit_takes_no_more_and_returns_all_that_it_took(int noteLetters)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("ccr-d");
        string path = Path.Combine(directory.FullName, "deposit.sock");
        using DepositListener listener = DepositListener.Start(path, null)!;
        using Deposit sender = Deposit.TryConnect(path)!, receiver = listener.Claim(sender.Key)!;
        directory.Delete(recursive: true);
        Enlist enlist = new(
            new(Tokyo, Suffix.OfCounter(1, 1)), null, 1_000,
            [Branches[0] with { Note = new string('x', noteLetters) }]);
        int put = Enumerable.Range(0, 10_000).TakeWhile(_ => sender.TryPut(enlist)).Count();
        int taken = 0;

        Assert.True(receiver.TryEmpty(_ => ++taken > 0));
        Assert.InRange(put, 10, 9_999);
        Assert.Equal(put, taken);
    }
}
