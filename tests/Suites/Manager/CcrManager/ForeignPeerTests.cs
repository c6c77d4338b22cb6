using Ccr.Client;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>
/// A subordinate of another make leaves out what the standard lets it leave out: above all the user data of its APDUs
/// (ccr-standard.md 3).
/// </summary>
public sealed class ForeignPeerTests
{
    private const string Ledger = "osaka.ledger";

    [Fact]
    public async Task ARollbackWithoutUserDataIsARefusalAndNoLostAssociation()
    {
        await using ForeignNode osaka = ForeignNode.Start("osaka", apdu => apdu switch
        {
            BeginRi => [new BeginRc()],
            PrepareRi => [new RollbackRi()],
            _ => [],
        });
        Ending ending = await CloseAsync(osaka);
        Refusal why = Assert.IsType<RolledBack>(ending.Said).Refusal;
        Assert.Equal(RefusalCode.Unspecified, why.Code);
        Assert.Contains("osaka rolled back and gave no reason", why.Text, StringComparison.Ordinal);
        Assert.False(CcrRetry.IsPassing(why));
        await osaka.ToldAsync<BeginRi>();
        await osaka.ToldAsync<PrepareRi>();
        await osaka.ToldAsync<RollbackRc>();
    }

    [Fact]
    public async Task ABeginThatIsConfirmedWithoutUserDataHasBegun()
    {
        await using ForeignNode osaka = ForeignNode.Start("osaka", apdu => apdu switch
        {
            BeginRi => [new BeginRc()],
            PrepareRi => [new ReadyRi()],
            CommitRi => [new CommitRc()],
            _ => [],
        });
        Ending ending = await CloseAsync(osaka);
        Assert.Null(ending.Place.Refused);
        Assert.IsType<DoneCommit>(ending.Said);
    }

    [Fact]
    public async Task ReadyInPlaceOfAConfirmOfBeginHasBegun()
    {
        await using ForeignNode osaka = ForeignNode.Start("osaka", apdu => apdu switch
        {
            BeginRi => [new ReadyRi()],
            CommitRi => [new CommitRc()],
            _ => [],
        });
        Ending ending = await CloseAsync(osaka);
        Assert.Null(ending.Place.Refused);
        Assert.IsType<DoneCommit>(ending.Said);
    }

    [Fact]
    public async Task WhoAsksWithRecoverReadyIsAnsweredOnThatAssociation()
    {
        ForeignNode osaka = ForeignNode.Start("osaka", apdu => apdu switch
        {
            BeginRi => [new BeginRc()],
            PrepareRi => [new ReadyRi()],
            _ => [], // COMMIT stays without an answer
        });
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync(
            "tokyo", options => options.Peers["osaka"] = osaka.Address);
        await using var location = await tokyo.LocationAsync((Ledger, "osaka"));
        await using var client = await tokyo.SessionAsync(SessionRole.Client);
        client.Say(new TransOpen(1, [Ledger], 0));
        TransOpenAck ack = await client.ExpectAsync<TransOpenAck>();
        client.Say(new TransClose(2, ack.Action, CloseAnswer.Done));
        BeginRi begun = await osaka.ToldAsync<BeginRi>();
        await osaka.ToldAsync<PrepareRi>();
        await osaka.ToldAsync<CommitRi>();
        await osaka.DisposeAsync(); // from now on tokyo cannot call it

        await using var link = await tokyo.LinkAsync();
        link.Say(new LinkHello(1, osaka.Identity, 1, osaka.Address, ""));
        LinkWelcome welcome = await link.ExpectAsync<LinkWelcome>();
        long association = 65_536 + ack.Action.LaneOf(welcome.Lanes);
        link.Say(new Associate(association, Plain));
        await link.UntilAsync<Associated>();
        link.Say(new Data(association, new RecoverRi(
            PartyName.Of(ack.Action.Owner), ack.Action.Suffix, PartyName.Of(ack.Action.Owner), begun.BranchSuffix,
            RecoveryState.Ready)));
        Data order = await link.UntilAsync<Data>();
        Assert.Equal(association, order.Association);
        RecoverRi commit = Assert.IsType<RecoverRi>(order.Apdu);
        Assert.Equal(RecoveryState.Commit, commit.State);
        link.Say(new Data(association, new RecoverRc(
            commit.Owner, commit.ActionSuffix, commit.Initiator, commit.BranchSuffix, RecoveryState.Done)));
        await client.ExpectAsync<DoneCommit>();
    }

    [Fact]
    public async Task ASuperiorNeedNotWaitForTheConfirmOfBegin()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        await using var server = await tokyo.ServerAsync(
            "tokyo.files", answer: message => message is Begin ? null : RawPeers.Obedient(message));
        await using var link = await tokyo.LinkAsync();
        link.Say(RawPeers.HelloOf("osaka", 4711, 1));
        LinkWelcome welcome = await link.ExpectAsync<LinkWelcome>();
        AtomicActionId action = new(AeTitle.Of(NodeName.Parse("osaka")), Suffix.OfCounter(1, 1));
        long association = 65_536 + action.LaneOf(welcome.Lanes);
        BeginData wanted = new([NodeName.Parse("osaka")], ["tokyo.files"], 60_000);
        link.SayAll(
        [
            new Associate(association, Plain),
            new Data(association, new BeginRi(PartyName.Sender, action.Suffix, Suffix.OfInteger(1))
            {
                User = UserData.Of(wanted),
            }),
            new Data(association, new PrepareRi()),
        ]);
        Begin begin = await server.ExpectAsync<Begin>();
        server.Say(new Begun(begin.Server, begin.Action, begin.Branch));
        Apdu answer = (await link.UntilAsync<Data>()).Apdu;
        Assert.IsType<ReadyRi>(answer is BeginRc ? (await link.UntilAsync<Data>()).Apdu : answer);
    }

    /// <summary>An earlier release would close the link if it were asked.</summary>
    [Theory]
    [InlineData(true, CompletionKind.Committed)]
    [InlineData(false, CompletionKind.Unreported)]
    internal async Task OnlyARootThatReportsCompletionsIsAskedForThem(bool reports, CompletionKind expected)
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        await using var client = await tokyo.SessionAsync(SessionRole.Client);
        await using var link = await tokyo.LinkAsync();
        link.Say(RawPeers.HelloOf("osaka", 4711, 1) with { ReportsCompletion = reports });
        await link.UntilAsync<Announce>();
        AtomicActionId action = new(AeTitle.Of(NodeName.Parse("osaka")), Suffix.OfCounter(1, 1));

        if (reports)
        {
            client.Say(new AskCompletion(1, [action], 0));
            Assert.Empty((await client.ExpectAsync<Completions>()).Items);
            Assert.Equal([action], (await link.UntilAsync<CompletionNews>()).Awaited);
            link.Say(new CompletionNews([], 0, [new Completion(action, expected)]));
        }

        client.Say(new AskCompletion(2, [action], 5_000));
        Assert.Equal([new Completion(action, expected)], (await client.ExpectAsync<Completions>()).Items);
        link.Say(new Ping(1));
        while (!reports && await link.UntilAsync<LinkMessage>() is not Pong and var other)
        {
            Assert.IsNotType<CompletionNews>(other);
        }
    }

    private static InitializeRi Plain => new(VersionNumber.Version2, CcrRequirements.StaticCommitment, true);

    /// <summary>An action over a Server of that node alone, opened and closed.</summary>
    private static async Task<Ending> CloseAsync(ForeignNode osaka)
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync(
            "tokyo", options => options.Peers["osaka"] = osaka.Address);
        await using var location = await tokyo.LocationAsync((Ledger, "osaka"));
        await using var client = await tokyo.SessionAsync(SessionRole.Client);
        client.Say(new TransOpen(1, [Ledger], 0));
        TransOpenAck ack = await client.ExpectAsync<TransOpenAck>();
        client.Say(new TransClose(2, ack.Action, CloseAnswer.Done));
        return new Ending(ack.Places[0], await client.UntilAsync<SessionMessage>());
    }

    private sealed record Ending(ServerPlace Place, SessionMessage Said);
}
