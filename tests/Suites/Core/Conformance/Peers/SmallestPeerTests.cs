using Ccr.AtomicActions;
using Ccr.CcrManager;
using Ccr.LocationServer;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;
using Microsoft.Extensions.Logging.Testing;

namespace Ccr.Conformance.Peers;

/// <summary>
/// A peer that knows the messages which asn1/README.md names, and no other, takes part in atomic actions: as
/// subordinate without a Location Server, and as superior.
/// </summary>
public sealed class SmallestPeerTests
{
    private const string Ledger = "osaka.ledger";
    private const string Files = "tokyo.files";

    [Fact]
    public async Task AsSubordinateItTakesPartInACommit()
    {
        await using LookUpPort lookUps = new(Ledger, "osaka");
        await using ForeignNode osaka = ForeignNode.Start("osaka", Obey, lookUps.Address);
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync(
            "tokyo", options => options.Peers["osaka"] = osaka.Address);
        await using LocationService location = await LocationService.StartAsync(
            new LocationOptions { Node = "tokyo", Data = tokyo.Folder }, TimeProvider.System,
            new FakeLogger<LocationService>());
        await using var server = await tokyo.ServerAsync(Files);
        await using var client = await tokyo.SessionAsync(SessionRole.Client);

        TransOpenAck opened = await OpenedAsync(client);
        client.Say(new TransClose(2, opened.Action, CloseAnswer.Done));
        await client.ExpectAsync<DoneCommit>();
        Apdu[] told =
        [
            await osaka.ToldAsync<BeginRi>(), await osaka.ToldAsync<PrepareRi>(), await osaka.ToldAsync<CommitRi>(),
        ];
        Assert.All(told.Concat(told.SelectMany(Obey)), apdu => Assert.Contains(apdu.Name, WirePage.Messages));
        string[] known = ["hello", "welcome", "ping", "pong", "associate", "associated", "look-up", "found"];
        Assert.All(known, message => Assert.Contains(message, WirePage.Messages));
    }

    [Fact]
    public async Task AsSuperiorItNeedsNobodyThatAnswersLookUps()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        await using var server = await tokyo.ServerAsync(Files);
        await using var osaka = await tokyo.LinkAsync();
        osaka.Say(RawPeers.HelloOf("osaka", 4711, 1, lanes: 1));
        LinkWelcome welcome = await osaka.ExpectAsync<LinkWelcome>();
        Suffix action = Suffix.OfCounter(1, 1), branch = Suffix.OfInteger(1);
        AtomicActionId id = new(AeTitle.Of(NodeName.Parse("osaka")), action);
        long association = 65_536 + id.LaneOf(welcome.Lanes);
        osaka.Say(new Associate(
            association, new InitializeRi(VersionNumber.Version2, CcrRequirements.StaticCommitment, true)));
        await osaka.UntilAsync<Associated>();

        BeginData wanted = new([NodeName.Parse("osaka")], [Files], 60_000);
        osaka.Say(new Data(association, new BeginRi(PartyName.Sender, action, branch) { User = UserData.Of(wanted) }));
        BeginRc begun = await AnsweredAsync<BeginRc>(osaka);
        BegunAt place = Assert.IsType<BegunData>(begun.User.Profile()).Places.Single().Begun!;
        Assert.Equal(AeTitle.Of(NodeName.Parse("tokyo")), place.Branch.Initiator); // the Server's own branch, not ours
        osaka.Say(new Data(association, new PrepareRi()));
        await AnsweredAsync<ReadyRi>(osaka);
        osaka.Say(new Data(association, new CommitRi()));
        await AnsweredAsync<CommitRc>(osaka);
    }

    [Fact]
    public void ThePageNamesTheLimits() => Assert.Equal(
        [Protocol.Limits.BerDepthMax, Protocol.Limits.ListItemsMax, Protocol.Limits.TextOctetsMax], WirePage.Limits);

    [Fact]
    public void ThePageNamesHowLongAPeerIsWaitedFor()
    {
        CcrManagerOptions manager = new();
        LaneOptions lane = new();
        Assert.Equal(
            [
                manager.HelloTimeoutMs, manager.ConnectTimeoutMs, manager.PingTimeoutMs, manager.BeginTimeoutMs,
                manager.VoteTimeoutMs, lane.RollbackTimeoutMs, lane.RecoverAnswerTimeoutMs,
            ],
            WirePage.WaitsMs);
    }

    /// <summary>The right column of the page, for the left one.</summary>
    private static IReadOnlyList<Apdu> Obey(Apdu order) => order switch
    {
        BeginRi => [new BeginRc()],
        PrepareRi => [new ReadyRi()],
        CommitRi => [new CommitRc()],
        RollbackRi => [new RollbackRc()],
        RecoverRi asked => [new RecoverRc(
            asked.Owner, asked.ActionSuffix, asked.Initiator, asked.BranchSuffix, RecoveryState.Done)],
        _ => [],
    };

    /// <summary>Opens an action over both; again while the Location Server has not heard of the peer yet.</summary>
    private static async Task<TransOpenAck> OpenedAsync(RawPeer<SessionMessage> client)
    {
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(30));
        while (true)
        {
            client.Say(new TransOpen(1, [Files, Ledger], 0));
            TransOpenAck opened = await client.UntilAsync<TransOpenAck>();
            if (opened.Places.All(place => place.Refused is null))
            {
                return opened;
            }

            Assert.Contains(
                opened.Places[1].Refused!.Code, new[] { RefusalCode.NodeUnreachable, RefusalCode.RetryLater });
            limit.Token.ThrowIfCancellationRequested();
            client.Say(new TransRollback(1, opened.Action));
            await client.ExpectAsync<RolledBack>();
        }
    }

    private static async Task<T> AnsweredAsync<T>(RawPeer<LinkMessage> peer)
        where T : Apdu => Assert.IsType<T>((await peer.UntilAsync<Data>()).Apdu);
}
