using System.Data.Common;
using System.Globalization;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Resources.Databases.Tests;

/// <summary>
/// A standby that takes the primary's place may never have heard of a branch that was prepared there, and gives the
/// number of its transaction to another one.
/// </summary>
[Trait("Category", "Integration")]
public sealed class FailoverTests
{
    [Fact]
    public async Task ABranchThatTheNewPrimaryNeverHadIsNotCalledCommitted()
    {
        await using PostgreSqlCluster cluster = await Clusters.NewAsync();
        await cluster.StopAsync();
        await cluster.KeepStandbyAsync();
        await cluster.StartAsync();
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", cluster, "orders");
        (AtomicActionId action, ulong number) = await DecideAsync(node, cluster, commits: false);

        await cluster.FailOverAsync();
        await GiveAsync(cluster, number);
        await node.StartAsync();

        Damage damage = Assert.Single(await DamagesAsync(node, action));
        Assert.Equal(DamageTaken.Unknown, damage.Taken);
        Assert.Contains("was replaced by a copy", damage.Text, StringComparison.Ordinal);
        Assert.Equal("0", await cluster.ScalarAsync("SELECT v FROM t WHERE id = 1", "orders"));
    }

    [Fact]
    public async Task ACleanSwitchoverLeavesNoDoubt()
    {
        await using PostgreSqlCluster cluster = await Clusters.NewAsync();
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", cluster, "orders");
        (AtomicActionId action, _) = await DecideAsync(node, cluster, commits: true);

        await cluster.StopAsync();
        await cluster.StartAsStandbyAsync();
        await cluster.PromoteAsync();
        await node.StartAsync();

        Assert.Empty(await DamagesAsync(node, action));
        Assert.Equal("1", await cluster.ScalarAsync("SELECT v FROM t WHERE id = 1", "orders"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AnOrdinaryRestartLeavesNoDoubt(bool isCrash)
    {
        await using PostgreSqlCluster cluster = await Clusters.NewAsync();
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", cluster, "orders");
        (AtomicActionId action, ulong number) = await DecideAsync(node, cluster, commits: true);

        await (isCrash ? cluster.KillAsync() : cluster.StopAsync());
        await cluster.StartAsync();
        await GiveAsync(cluster, number + 1);
        await node.StartAsync();

        Assert.Empty(await DamagesAsync(node, action));
        Assert.Equal("1", await cluster.ScalarAsync("SELECT v FROM t WHERE id = 1", "orders"));
    }

    /// <summary>
    /// An action with one prepared branch, for which commit is decided. Then the node is stopped, and the owner dies,
    /// before or after it has committed the branch, and says nothing of that.
    /// </summary>
    private static async Task<(AtomicActionId Action, ulong Number)> DecideAsync(
        TestNode node, PostgreSqlCluster cluster, bool commits)
    {
        await using Owner owner = await Owner.ConnectAsync(node);
        await using NpgsqlDataSource source =
            NpgsqlDataSource.Create(cluster.ConnectionString("orders", "Enlist=false;Pooling=false"));
        AtomicActionId action = owner.NewAction();
        XaBranch branch = await XaBranch.BeginAsync(
            new XaDatabase("tokyo.orders", source, PostgreSqlDialect.Instance), owner.Name(action, 1),
            XaOpenOptions.Default, CancellationToken.None);
        await using (DbCommand command = branch.Connection.CreateCommand())
        {
            command.CommandText = "UPDATE t SET v = v + 1 WHERE id = 1";
            await command.ExecuteNonQueryAsync();
        }

        owner.Enlist(action, new ApplicationBranch("tokyo.orders", branch.Branch, branch.Note));
        ApplicationVote vote = await branch.PrepareAsync(CancellationToken.None);
        Assert.Equal(ApplicationVoteKind.Ready, vote.Kind);
        owner.Prepared(action, new ApplicationBranch("tokyo.orders", branch.Branch, vote.Note));
        Assert.IsType<DoneCommit>(await owner.CloseAsync(action));
        await node.StopAsync();
        if (commits)
        {
            await branch.CommitAsync(CancellationToken.None);
        }

        await branch.AbandonAsync();
        Assert.True(BranchNote.TryParse(vote.Note, out BranchNote note));
        return (action, note.Xid);
    }

    /// <summary>Others commit until the number is given.</summary>
    private static async Task GiveAsync(PostgreSqlCluster cluster, ulong number)
    {
        ulong last = 0;
        while (last < number)
        {
            last = ulong.Parse(
                await cluster.ScalarAsync("SELECT pg_current_xact_id()::text"), CultureInfo.InvariantCulture);
        }

        Assert.Equal("committed", await cluster.ScalarAsync($"SELECT pg_xact_status('{number}'::xid8)"));
    }

    /// <summary>What went against the decision, once nothing is left to do.</summary>
    private static async Task<IReadOnlyList<Damage>> DamagesAsync(TestNode node, AtomicActionId action)
    {
        await Until.TrueAsync(
            async () => (await node.AskAsync<Actions>(new AskActions(1, action, false, 10))).Items
                .All(one => one.State is "Ended" or "Damaged"),
            $"{action} is over");
        Actions held = await node.AskAsync<Actions>(new AskActions(1, action, true, 10));
        return [.. held.Items.Where(one => one.State == "Damaged").SelectMany(one => one.Damages)];
    }
}
