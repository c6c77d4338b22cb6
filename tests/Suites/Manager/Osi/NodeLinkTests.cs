using Ccr.CcrManager;
using Ccr.Transport;

namespace Ccr.Osi.Tests;

/// <summary>Nodes that are linked by the OSI stack.</summary>
public sealed class NodeLinkTests : IAsyncLifetime
{
    private static readonly string[] Both = ["tokyo.ledger", "osaka.ledger"];

    private TestNode _tokyo = null!, _osaka = null!;

    public async ValueTask InitializeAsync()
    {
        _osaka = await TestNode.StartAsync("osaka", options => options.Lanes = 3);
        _tokyo = await TestNode.StartAsync("tokyo", options =>
        {
            (options.Listen, options.OsiIdleMs) = ("127.0.0.1:0, osi:127.0.0.1:0", 1);
            options.Peers["osaka"] = _osaka.OsiAddress;
        });
    }

    public async ValueTask DisposeAsync()
    {
        await _tokyo.DisposeAsync();
        await _osaka.DisposeAsync();
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Concurrent_transactions_commit_and_roll_back()
    {
        CcrClient client = await _tokyo.ClientAsync();
        await Parallel.ForAsync(0, 300, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (i, cancellation) =>
        {
            await using AtomicAction action = await client.TransOpenAsync(Both, cancellation: cancellation);
            await (i % 3 == 0 ? action.RollbackAsync(cancellation) : action.CommitAsync(cancellation));
        });

        await _osaka.SettledAsync();
        Assert.Equal((200, 300), (_osaka.Ledger.Commits, _osaka.Ledger.Outcomes.Count));
        Assert.DoesNotContain("Aborted", string.Concat(_tokyo.Manager.Log.Lines().Concat(_osaka.Manager.Log.Lines())));
    }

    [Fact]
    public async Task One_transaction_uses_both_kinds_of_link_and_TransOpenSub_and_has_a_trace()
    {
        await using TestNode nara = await TestNode.StartAsync(
            "nara", options => (options.Listen, options.Peers["tokyo"]) = ("127.0.0.1:0", _tokyo.Manager.Address));
        await _tokyo.Manager.Log.WaitForAsync("to nara", seconds: 30);
        Ledger audit = new();
        await _osaka.ServeAsync("audit", audit);
        await using AtomicAction action = await (await _tokyo.ClientAsync()).TransOpenAsync([.. Both, "nara.ledger"]);
        await action.TransOpenSubAsync("osaka.audit");
        await action.CommitAsync();

        Assert.All([_tokyo.Ledger, _osaka.Ledger, nara.Ledger, audit], ledger => Assert.Equal(1, ledger.Commits));
        Assert.Contains("(OSI, ", await _tokyo.Manager.Log.WaitForAsync("to osaka"));
        await Wait.UntilAsync(
            () => _tokyo.AskAsync(client => client.TraceAsync(action.Id, Wait.Token())),
            trace => trace.Events.Any(one => one is { Node.Value: "osaka", What: "C-READY-RI" }));
    }

    [Fact]
    public async Task Reasons_no_change_and_damage_reach_the_Client()
    {
        CcrClient client = await _tokyo.ClientAsync();
        _osaka.Ledger.Vote = Task.FromResult(BranchVote.Refuse("The account is closed."));
        Assert.Contains("The account is closed.", (await CloseAsync(client)).Refusal!.Text);

        _osaka.Ledger.Vote = Task.FromResult(BranchVote.NoChange);
        Assert.True((await CloseAsync(client)).IsCommitted);

        (_osaka.Ledger.Vote, _osaka.Ledger.CommitResult) = (Task.FromResult(BranchVote.Ready), BranchEnd.Mix("Torn."));
        Assert.Contains("Torn.", Assert.Single((await CloseAsync(client)).Damages).Text);
    }

    [Fact]
    public async Task Damage_of_a_rolled_back_transaction_is_reported_on_the_control_association()
    {
        await using TestPartner control = await HelloAsync(RawPeers.HelloOf("kobe", 1, 1, address: Unanswered));
        AtomicActionId action = new(Tokyo.Whole!, Suffix.OfCounter(1, 7));
        BranchId branch = new(Tokyo.Whole!, Suffix.OfInteger(1));
        Damage damage = new(NodeName.Parse("kobe"), branch, DamageKind.Mix, DamageTaken.Committed, "Forced.");

        control.Association!.Send(new DamageReport(action, damage));

        await Wait.UntilAsync(control.NextAsync, next => next is MessageReceived { Message: DamageNoted });
        Assert.Equal([damage], Assert.Single((await _tokyo.ActionsAsync()).Items).Damages);
    }

    [Theory]
    [InlineData(1u, true)]
    [InlineData(2u, false)]
    public async Task An_association_waits_for_the_hellos_and_joins_only_the_same_start(uint epoch, bool isAccepted)
    {
        LinkHello hello = RawPeers.HelloOf("kobe", 1, 1, address: Unanswered);
        await using TestPartner control = await CallAsNodeAsync("kobe", null);
        Assert.IsType<AssociateAccepted>(await control.NextAsync());
        InitializeRi initialize = new() { User = UserData.Of(new IdentityData(hello.Identity with { Epoch = epoch })) };
        await using TestPartner branch = await CallAsNodeAsync("kobe", initialize);
        Task<OsiEvent?> answer = branch.NextAsync();
        await Task.Delay(TimeSpan.FromMilliseconds(100)); // the hello is delayed
        Assert.False(answer.IsCompleted);

        control.Association!.Send(hello);
        control.Send();

        Assert.Equal(isAccepted, await answer is AssociateAccepted);
        await control.DisposeAsync();
        await branch.ClosedAsync();
    }

    [Fact]
    public async Task A_node_cannot_take_the_name_of_a_partner()
    {
        await using TestPartner control = await HelloAsync(RawPeers.HelloOf("bank", 1, 1, address: Unanswered));
        Assert.IsType<LinkRefused>(Assert.IsType<MessageReceived>(await control.NextAsync()).Message);
    }

    [Fact]
    public async Task Nodes_link_only_if_they_have_the_same_arc()
    {
        await using TestNode nara = await TestNode.StartAsync("nara", options => UseOtherArc(options, _osaka));
        await nara.Manager.Log.WaitForAsync("ApplicationContextNotSupported", seconds: 30);
        await _osaka.Manager.Log.WaitForAsync("application context is 2.25.77.1");

        await using TestNode kobe = await TestNode.StartAsync("kobe", options => UseOtherArc(options, nara));
        await kobe.LinkedAsync();

        static void UseOtherArc(CcrManagerOptions options, TestNode peer) =>
            (options.OsiArc, options.Peers[peer.Manager.Node]) = ("2.25.77", peer.OsiAddress);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task With_TLS_a_title_needs_the_certificate_of_its_name()
    {
        using Workspace workspace = new();
        TlsFolder tokyo = _tokyo.Manager.Layout.Tls, osaka = _osaka.Manager.Layout.Tls;
        TlsFolder bank = new NodeLayout(workspace.PathOf("bank")).Tls;
        await Task.WhenAll(_tokyo.Manager.StopAsync(), _osaka.Manager.StopAsync());
        tokyo.Create(NodeName.Parse("tokyo"), group: null, DateTimeOffset.UtcNow);
        foreach ((TlsFolder other, string name) in new[] { (osaka, "osaka"), (bank, "bank") })
        {
            other.Create(NodeName.Parse(name), group: null, DateTimeOffset.UtcNow);
            other.Trust(tokyo.NodeCertificate).Dispose();
            tokyo.Trust(other.NodeCertificate).Dispose();
        }

        await _osaka.Manager.StartAsync();
        await _tokyo.Manager.StartAsync();
        await Task.WhenAll(_tokyo.ServerIsBackAsync(), _osaka.ServerIsBackAsync(), _tokyo.LinkedAsync());
        Assert.True((await CloseAsync(await _tokyo.ClientAsync())).IsCommitted);
        await using TestPartner partner = await TestPartner.CallAsync(_tokyo, NodeCredentials.OfNode(bank));
        await partner.PrepareAsync(BeginOf(1));

        HandwrittenCaller caller = new();
        await using TestPartner mixedUp = await TestPartner.ConnectAsync(_tokyo, null, NodeCredentials.OfNode(osaka));
        await mixedUp.Write([.. caller.ConnectionRequest, .. caller.Connect]).ReadUntilAsync("AuthenticationFailure");
        await _tokyo.Manager.Log.WaitForAsync("belongs to bank, but the certificate is that of osaka");
    }

    /// <summary>The address of a scripted node: a port of this test, where calls get no answer.</summary>
    private string Unanswered => $"osi:{_tokyo.BankListener.LocalEndpoint}";

    private static async Task<CcrOutcome> CloseAsync(CcrClient client)
    {
        await using AtomicAction action = await client.TransOpenAsync(Both);
        return await action.TransCloseAsync();
    }

    private Task<TestPartner> CallAsNodeAsync(string name, InitializeRi? initialize) => TestPartner.ConnectAsync(
        _tokyo, OsiAssociation.Initiator(
            OsiIdentifiers.Default, EntityTitle.Of(NodeName.Parse(name)), new(Tokyo, IsNode: true), initialize));

    private async Task<TestPartner> HelloAsync(LinkHello hello)
    {
        TestPartner control = await CallAsNodeAsync(hello.Identity.Node.Value, null);
        Assert.IsType<AssociateAccepted>(await control.NextAsync());
        control.Association!.Send(hello);
        return control;
    }
}
