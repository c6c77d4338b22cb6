using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>Who gets the reports of waits that find deadlocks across services.</summary>
public sealed class WaitRelayTests
{
    private const string Ledger = "osaka.ledger";

    [Fact]
    public async Task A_peer_and_a_Server_that_do_not_know_the_reports_get_none()
    {
        await using ForeignNode osaka =
            ForeignNode.Start("osaka", apdu => [apdu is BeginRi ? new BeginRc() : new RollbackRc()]);
        await using ManagerFixture tokyo =
            await ManagerFixture.StartAsync("tokyo", options => options.Peers["osaka"] = osaka.Address);
        await using var location = await tokyo.LocationAsync((Ledger, "osaka"));
        bool serverHasGotWaits = false;
        await using var server = await tokyo.ServerAsync("tokyo.files", answer: order =>
        {
            serverHasGotWaits |= order is WaitNotice;
            return RawPeers.Obedient(order);
        });
        await using var client = await ConnectAsync(tokyo, SessionRole.Client);
        AtomicActionId action = (await OpenAsync(client, Ledger, "tokyo.files")).Action;

        client.Say(new WaitNotice(action, null, ReportOf(1))).Say(new TransRollback(2, action));
        await client.UntilAsync<RolledBack>();
        await osaka.ToldAsync<BeginRi>();
        await osaka.ToldAsync<RollbackRi>();

        Assert.Equal((false, false), (osaka.HasGotWaits, serverHasGotWaits));
    }

    [Fact]
    public async Task Only_reports_of_the_transactions_parts_within_the_limits_are_passed_on()
    {
        await using ManagerFixture osaka = await ManagerFixture.StartAsync("osaka");
        await using ManagerFixture tokyo =
            await ManagerFixture.StartAsync("tokyo", options => options.Peers["osaka"] = osaka.Address);
        await using var location = await tokyo.LocationAsync((Ledger, "osaka"));
        await using var server = await ConnectAsync(osaka, SessionRole.Server);
        await server.Say(new Register(1, Ledger, "test", 1, ["unix:/nowhere"])).ExpectAsync<Registered>();
        server.Say(new Found(Ledger, [], true));
        await using var client = await ConnectAsync(tokyo, SessionRole.Client);
        await using var stranger = await ConnectAsync(tokyo, SessionRole.Client);
        TransOpenAck opened = await OpenAsync(client, Ledger);
        (AtomicActionId action, BranchId branch) = (opened.Action, opened.Places[0].Begun!.Branch);

        await stranger.Say(new WaitNotice(action, null, ReportOf(1))).Say(new AskOutcome(1, action, true))
            .ExpectAsync<OutcomeIs>();
        client.Say(new WaitNotice(action, null, ReportOf(2)));
        server.Say(new WaitNotice(action, new BranchId(branch.Initiator, Suffix.OfInteger(4711)), ReportOf(3)))
            .Say(new WaitNotice(action, branch, new WaitReport(4, [new WaitChain([], false, 0, 0)])))
            .Say(new WaitNotice(action, branch, ReportOf(5)));

        Assert.Equal(new WaitNotice(action, branch, ReportOf(2)), await server.UntilAsync<WaitNotice>());
        Assert.Equal(new WaitNotice(action, null, ReportOf(5)), await client.UntilAsync<WaitNotice>());
    }

    private static WaitReport ReportOf(long sender) =>
        new(sender, [new WaitChain([new WaitStep("t", "p", 7)], IsOfPool: true, 8, 9)]) { Waits = true, Victim = "v" };

    private static Task<TransOpenAck> OpenAsync(RawPeer<SessionMessage> client, params string[] servers) =>
        client.Say(new TransOpen(1, servers, 0)).ExpectAsync<TransOpenAck>();

    private static async Task<RawPeer<SessionMessage>> ConnectAsync(ManagerFixture manager, SessionRole role)
    {
        var session =
            await RawPeer<SessionMessage>.ConnectAsync("unix:" + manager.Layout.ManagerSocket, RawPeers.Obedient);
        Welcome welcome = await session.Say(new Hello(1, role, "test", null) { ReportsWaits = true })
            .ExpectAsync<Welcome>();
        Assert.True(welcome.ReportsWaits);
        return session;
    }
}
