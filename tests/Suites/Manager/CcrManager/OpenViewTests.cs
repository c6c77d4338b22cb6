using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Protocol;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>The view of open transactions with old and silent parts, and at its limits.</summary>
public sealed class OpenViewTests
{
    [Fact]
    public async Task An_old_peer_and_an_old_file_Server_are_named_and_not_asked()
    {
        await using ForeignNode osaka =
            ForeignNode.Start("osaka", apdu => [apdu is BeginRi ? new BeginRc() : new RollbackRc()]);
        await using ManagerFixture tokyo =
            await ManagerFixture.StartAsync("tokyo", options => options.Peers["osaka"] = osaka.Address);
        await using var location = await tokyo.LocationAsync(("osaka.ledger", "osaka"));
        await using var server = await FileServerAsync(tokyo, reportsOpen: false);
        await using var client = await tokyo.SessionAsync(SessionRole.Client);
        await using var ccrctl = await tokyo.SessionAsync(SessionRole.Operator);
        AtomicActionId action = await OpenAsync(client, "tokyo.files", "osaka.ledger");

        OpenTransactions open = await ReadAsync(ccrctl, action);

        Assert.Equal(Environment.ProcessId, open.Find(action)!.Program!.ProcessId);
        Assert.Collection(
            open.Notes,
            note => Assert.Matches("tokyo.files does not support", note),
            note => Assert.Matches("at osaka .* does not support", note));
        await ccrctl.Say(new RollBackOpen(9, action, "somebody else")).ExpectAsync<Accomplished>();
        await osaka.ToldAsync<BeginRi>();
        await osaka.ToldAsync<RollbackRi>();
        Assert.Contains($"operator {Environment.UserName} at", (await client.UntilAsync<RolledBack>()).Refusal.Text);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_silent_Server_gets_no_further_question_until_it_answers()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        await using var server = await FileServerAsync(tokyo, reportsOpen: true);
        await using var client = await tokyo.SessionAsync(SessionRole.Client);
        await using var ccrctl = await tokyo.SessionAsync(SessionRole.Operator);
        AtomicActionId action = await OpenAsync(client, "tokyo.files");

        Assert.Contains("does not answer", Assert.Single((await ReadAsync(ccrctl, action)).Notes));
        Assert.Contains("does not answer", Assert.Single((await ReadAsync(ccrctl, action)).Notes));

        AskOpen late = await server.UntilAsync<AskOpen>();
        await server.Say(new OpenReport(late.Reference, new([], [], []))).Say(new AskOutcome(7, action))
            .ExpectAsync<OutcomeIs>();
        Task<OpenTransactions> reading = ReadAsync(ccrctl, action);
        AskOpen next = await server.ExpectAsync<AskOpen>();
        server.Say(new OpenReport(next.Reference, new([], [new(action, "tokyo.files", 3, [], [])], [])));
        Assert.Equal(3, (await reading).Find(action)!.LockCount);
    }

    [Fact]
    public async Task More_transactions_than_one_question_takes_are_all_read()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        await using var server = await tokyo.ServerAsync("tokyo.ledger", answer: RawPeers.Obedient);
        await using var client = await tokyo.SessionAsync(SessionRole.Client);
        await using var ccrctl = await tokyo.SessionAsync(SessionRole.Operator);
        List<AtomicActionId> actions = [];
        while (actions.Count <= OpenView.ActionsMax)
        {
            actions.Add(await OpenAsync(client, "tokyo.ledger"));
        }

        OpenTransactions open = await ReadAsync(ccrctl, [.. actions]);

        Assert.All(actions, action => Assert.Equal("tokyo.ledger", Assert.Single(open.Find(action)!.Servers)));
        Assert.Empty(open.Notes);
    }

    [Fact]
    public void A_Servers_answer_fits_a_frame_counts_all_locks_and_has_the_blocker_first()
    {
        AtomicActionId[] ids = [.. Enumerable.Range(1, OpenView.ActionsMax)
            .Select(n => new AtomicActionId(AeTitle.Of(NodeName.Parse("tokyo")), Suffix.OfCounter(1, (ulong)n)))];
        HeldLock blocking = new(ids[^1], "stock", IsExclusive: true, ids[..50]) { Failed = 8 };
        string path = new('x', 1_000);
        HeldLock[] locks =
            [.. ids.SelectMany(id => Enumerable.Repeat(new HeldLock(id, path, true, []), 20)), blocking];

        OpenView view = LockSummary.Of("tokyo.files", locks, ids);

        BerWriter frame = new();
        new OpenReport(1, view).Write(frame);
        Assert.InRange(frame.Length, 1, Limits.FrameOctetsMax / 2);
        Assert.Equal(locks.Length, view.Uses.Sum(use => use.Count));
        Assert.Equal(blocking with { Waiters = ids[..10], MoreWaiters = 40 }, view.Uses[0].Held[0]);
        Assert.Equal(ids[^1], Assert.Single(view.Uses[1].Awaited).Holder);
        Assert.Equal(ids[^1], Assert.Single(LockSummary.Of("tokyo.files", locks, []).Uses).Action);
    }

    private static async Task<RawPeer<SessionMessage>> FileServerAsync(ManagerFixture manager, bool reportsOpen)
    {
        var server = await RawPeer<SessionMessage>.ConnectAsync(
            "unix:" + manager.Layout.ManagerSocket, RawPeers.Obedient);
        await server.Say(new Hello(1, SessionRole.Server, "test", null) { ReportsOpen = reportsOpen })
            .ExpectAsync<Welcome>();
        await server.Say(new Register(1, "tokyo.files", "files", 1, ["unix:/nowhere"])).ExpectAsync<Registered>();
        return server.Say(new Found("tokyo.files", [], true));
    }

    private static async Task<AtomicActionId> OpenAsync(RawPeer<SessionMessage> client, params string[] servers) =>
        (await client.Say(new TransOpen(1, servers, 0)).ExpectAsync<TransOpenAck>()).Action;

    private static Task<OpenTransactions> ReadAsync(RawPeer<SessionMessage> ccrctl, params AtomicActionId[] actions) =>
        OpenTransactions.ReadAsync(
            NodeName.Parse("tokyo"), actions,
            async (node, some) => (await ccrctl.Say(new AskOpen(1, node, some)).ExpectAsync<OpenReport>()).View);
}
