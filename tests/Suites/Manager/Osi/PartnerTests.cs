namespace Ccr.Osi.Tests;

/// <summary>A node with four lanes and a standard partner, in both roles.</summary>
public sealed class PartnerTests
{
    private static readonly BeginRi[] OnAllLanes = [.. Enumerable.Range(1, 100).Select(BeginOf)
        .DistinctBy(begin => new AtomicActionId(Bank.Whole!, begin.ActionSuffix).LaneOf(4))];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_superior_recovers_branches_of_all_lanes_on_one_association(bool nodeRestarts)
    {
        await using TestNode node = await TestNode.StartAsync();
        foreach (BeginRi begin in OnAllLanes)
        {
            await using TestPartner lost = await TestPartner.CallAsync(node);
            await lost.PrepareAsync(begin);
        }

        if (nodeRestarts)
        {
            await node.Manager.CrashAsync();
            await node.Manager.StartAsync();
        }

        await using TestPartner partner = await TestPartner.CallAsync(node);
        foreach (BeginRi begin in OnAllLanes)
        {
            partner.Send(RecoverOf(begin, Bank, RecoveryState.Commit));
            Assert.Equal(RecoveryState.Done, (await partner.ExpectAsync<RecoverRc>()).State);
        }

        Assert.Equal(4, node.Ledger.Commits);
        await node.SettledAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_in_doubt_asks_its_superior(bool isCommitted)
    {
        await using TestNode node = await TestNode.StartAsync();
        await using TestPartner lost = await TestPartner.CallAsync(node);
        await lost.PrepareAsync(BeginOf(1));
        await node.Manager.CrashAsync();
        await node.Manager.StartAsync();

        await using TestPartner partner = await TestPartner.AcceptAsync(node.BankListener);
        RecoverRi asked = await partner.ExpectAsync<RecoverRi>();
        Assert.Equal(RecoverOf(BeginOf(1), Bank, RecoveryState.Ready), asked);
        await partner.Send(AnswerTo(asked, RecoveryState.RetryLater)).ExpectAsync<RecoverRi>();
        partner.Send(isCommitted ? asked with { State = RecoveryState.Commit }
            : AnswerTo(asked, RecoveryState.Unknown));

        await node.SettledAsync();
        Assert.Equal([isCommitted], node.Ledger.Outcomes.Values);
    }

    [Fact]
    public async Task A_subordinate_commits_on_a_reused_association()
    {
        await using TestNode node = await TestNode.StartAsync(configure: options => options.Lanes = 1);
        CcrClient client = await node.ClientAsync();
        Task<CcrOutcome> first = CommitAsync(client);
        await using TestPartner partner = await TestPartner.AcceptAsync(node.BankListener);
        await VoteAsync(partner);
        partner.Send(new CommitRc());
        Assert.True((await first).IsCommitted);

        Task<CcrOutcome> second = CommitAsync(client);
        await partner.ExpectAsync<BeginRi>(); // C-BEGIN-RC is optional
        await partner.ExpectAsync<PrepareRi>();
        await partner.Send(new RollbackRi()).ExpectAsync<RollbackRc>();

        Assert.False((await second).IsCommitted);
        Assert.Equal(1, node.Ledger.Commits);
        Assert.Contains("log cannot be verified", Assert.Single((await node.StatusAsync()).Peers).State);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Either_end_recovers_the_commit_of_a_subordinate(bool partnerAsks)
    {
        await using TestNode node = await TestNode.StartAsync();
        Task<CcrOutcome> outcome = CommitAsync(await node.ClientAsync());
        TestPartner lost = await TestPartner.AcceptAsync(node.BankListener);
        BeginRi begin = await VoteAsync(lost);
        await lost.DisposeAsync();

        await using TestPartner partner = partnerAsks
            ? (await TestPartner.CallAsync(node)).Send(RecoverOf(begin, Tokyo, RecoveryState.Ready))
            : await TestPartner.AcceptAsync(node.BankListener);
        RecoverRi order = await partner.ExpectAsync<RecoverRi>();
        partner.Send(AnswerTo(order, RecoveryState.Done));

        Assert.Equal(RecoverOf(begin, Tokyo, RecoveryState.Commit), order);
        Assert.True((await outcome).IsCommitted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_association_is_released_when_idle_or_after_the_partner_has_used_it(bool partnerRecovers)
    {
        await using TestNode node = await TestNode.StartAsync(
            configure: options => options.OsiIdleMs = partnerRecovers ? 600_000 : 1);
        Task<CcrOutcome> outcome = CommitAsync(await node.ClientAsync());
        await using TestPartner partner = await TestPartner.AcceptAsync(node.BankListener);
        await VoteAsync(partner);
        partner.Send(new CommitRc());
        if (partnerRecovers)
        {
            partner.Send(RecoverOf(BeginOf(5), Tokyo, RecoveryState.Ready));
            Assert.Equal(RecoveryState.Unknown, (await partner.ExpectAsync<RecoverRc>()).State);
        }

        Assert.Null(await partner.NextAsync());
        Assert.Contains("ACSE RLRQ", Describe(partner.Received));
        await partner.ClosedAsync();
        Assert.True((await outcome).IsCommitted);
    }

    [Fact]
    public async Task A_branch_is_rolled_back_if_one_of_its_Servers_is_missing()
    {
        await using TestNode node = await TestNode.StartAsync(configure: o => o.Partners["bank"].Begins.Add("absent"));
        await node.ClientAsync();
        await using TestPartner partner = await TestPartner.CallAsync(node);

        await partner.Send(BeginOf(1)).ExpectAsync<RollbackRi>();

        partner.Send(new RollbackRc());
        await node.Manager.Log.WaitForAsync("A branch of the partner bank is rolled back");
        await node.SettledAsync();
    }

    [Fact]
    public async Task A_branch_without_Servers_commits_with_a_warning()
    {
        await using TestNode node = await TestNode.StartAsync(configure: o => o.Partners["bank"].Begins.Clear());
        await using TestPartner partner = await TestPartner.CallAsync(node);
        await partner.PrepareAsync(BeginOf(1));
        await partner.Send(new CommitRi()).ExpectAsync<CommitRc>();
        await node.Manager.Log.WaitForAsync("Begins names no Server");
    }

    [Fact]
    public async Task A_manager_that_runs_the_log_of_another_node_has_no_partners()
    {
        await using TestNode deputy = await TestNode.StartAsync(configure: options => options.IsAdopted = true);
        Assert.Empty((await deputy.StatusAsync()).Peers);
    }

    [Fact]
    public async Task A_branch_is_rolled_back_at_the_time_limit()
    {
        await using TestNode node = await TestNode.StartAsync(configure: o => o.Partners["bank"].TimeoutMs = 50);
        await using TestPartner partner = await TestPartner.CallAsync(node);
        await partner.Send(BeginOf(1)).ReadUntilAsync("session Resynchronize");
        await node.Manager.Log.WaitForAsync("within 50 ms");
    }

    [Fact]
    public async Task The_configured_selectors_are_sent_and_a_refusal_reaches_the_Client()
    {
        await using TestNode node = await TestNode.StartAsync(configure: options =>
        {
            options.Partners["bank"].TransportSelector = "0xA1A2";
            options.Partners["bank"].SessionSelector = "b1 b2";
            options.Partners["bank"].PresentationSelector = "C1:C2";
        });
        Task<CcrOutcome> outcome = CommitAsync(await node.ClientAsync());
        await using TestPartner partner = await TestPartner.AnswerAsync(node.BankListener);
        partner.Association!.Refuse(PresentationRefusal.LocalLimitExceeded, "");
        partner.Send();

        Assert.Matches("C202A1A2.*3402B1B2.*8202C1C2", Convert.ToHexString([.. partner.Received]));
        Assert.Contains("LocalLimitExceeded", (await Assert.ThrowsAnyAsync<CcrException>(() => outcome)).Message);
        Assert.Contains("last call failed", Assert.Single((await node.StatusAsync()).Peers).State);
        await using RawPeer<SessionMessage> session = await node.Manager.SessionAsync(SessionRole.Operator);
        await Wait.UntilAsync(
            () => session.Say(new AskHealth(1)).ExpectAsync<NodeHealth>(),
            health => health.Problems.Any(problem => problem is { Kind: "peer-unreachable", Subject: "bank" }));
    }

    private static async Task<CcrOutcome> CommitAsync(CcrClient client)
    {
        await using AtomicAction action = await client.TransOpenAsync(["tokyo.ledger", "bank.ledger"]);
        Assert.Equal("bank", (await action.TransOpenSubAsync("bank.audit")).Node.Value);
        return await action.TransCloseAsync().WaitAsync(Wait.Limit);
    }

    /// <summary>Plays the subordinate until it is told to commit.</summary>
    private static async Task<BeginRi> VoteAsync(TestPartner partner)
    {
        BeginRi begin = await partner.ExpectAsync<BeginRi>();
        await partner.Send(new BeginRc()).ExpectAsync<PrepareRi>();
        await partner.Send(new ReadyRi()).ExpectAsync<CommitRi>();
        return begin;
    }
}
