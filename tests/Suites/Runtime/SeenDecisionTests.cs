using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Runtime.Tests;

/// <summary>A manager that has seen a database's decision needs that database no more, across its own death.</summary>
[Trait("Category", "Integration")]
public sealed class SeenDecisionTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_decision_that_recovery_has_read_outlives_the_manager_and_the_database(bool commits)
    {
        await using PostgreSqlCluster deciding = await PostgreSqlCluster.StartNewAsync();
        Db orders = await DatabaseAsync("orders", cluster: deciding), stock = await DatabaseAsync("stock");
        await using Worker first = await StartWorkerAsync(orders, stock);
        await first.WarmUpAsync(orders, stock);
        Task held = commits ? stock.Gate.SwallowAsync(stock.SecondPhase) : orders.Gate.SwallowAsync(orders.Deciding);
        first.Write(1, orders, stock);
        await held;
        await first.KillAsync();

        held = stock.Gate.SwallowAsync(commits ? stock.SecondPhase : "ROLLBACK PREPARED");
        await using Worker second = await Worker.StartAsync(
            [$"Ccr:LogFolder={Folder}", "Ccr:RecoveryTimeoutMs=0", .. orders.Settings, .. stock.Settings]);
        await held;
        await second.KillAsync();
        Assert.Equal(commits, await orders.HasAsync(1));
        await deciding.KillAsync();
        stock.Gate.Open();
        Assert.True(await stock.HasPreparedAsync());

        await using CcrRuntime third = await StartAsync([orders, stock]);
        await AssertEndedAsync(1, commits, stock);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_second_phase_that_fails_or_hangs_puts_the_decision_into_the_log(bool fails)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker worker = await StartWorkerAsync(orders, stock);
        await worker.WarmUpAsync(orders, stock);
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        worker.Write(1, orders, stock);
        await held;
        orders.Gate.Shut();
        if (fails)
        {
            stock.Gate.Shut();
        }

        await UntilLoggedAsync(worker.NodeFolder);
        await worker.KillAsync();
        stock.Gate.Open();

        await using CcrRuntime again = await StartAsync([orders, stock]);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    [Fact]
    public async Task A_decision_that_nobody_has_seen_is_waited_for_and_not_guessed()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker worker = await StartWorkerAsync(orders, stock);
        await worker.WarmUpAsync(orders, stock);
        Task held = orders.Gate.SwallowAsync(orders.Deciding);
        worker.Write(1, orders, stock);
        await held;
        await worker.KillAsync();
        orders.Gate.Shut();

        await using CcrRuntime again = await StartAsync([orders, stock]);
        Assert.Single(Seen.Lines("stock has prepared branches that cannot be ended yet"));
        Assert.True(await stock.HasPreparedAsync());
        orders.Gate.Open();
        await Until.TrueAsync(async () => !await stock.HasPreparedAsync(), "the branch is ended");
        await AssertEndedAsync(1, isThere: false, orders, stock);
    }

    [Fact]
    public void Damage_to_the_file_loses_decisions_and_makes_none_up()
    {
        string path = Path.Combine(Folder, "decisions");
        DecisionPlace[] places = [.. Enumerable.Range(0, 4).Select(_ => new DecisionPlace(Guid.NewGuid(), 7, false))];
        Opened().Add(places[0], commits: true);
        File.WriteAllText(path, File.ReadAllText(path).Replace($"{places[0].Action}", $"{places[1].Action}") + "\n\0t");
        SeenDecisions seen = Opened();
        seen.Add(places[2], commits: true);
        seen.Add(places[3], commits: false);
        Assert.Equal([null, null, true, false], places.Select(Opened().Of));

        seen.Forget(seen.All, new HashSet<Guid> { places[2].Action });
        Assert.Equal([null, null, true, null], places.Select(Opened().Of));
        Assert.Single(File.ReadAllLines(path));

        SeenDecisions Opened() => new(path, NullLogger.Instance);
    }

    /// <summary>An outcome is told only when its record is on the disk.</summary>
    private static async Task UntilLoggedAsync(string node)
    {
        await using ManagerQueries manager = new(Path.Combine(node, "manager.sock"), TimeProvider.System);
        await Until.TrueAsync(
            async () => await manager.AskAsync<Actions, AskActions>(at => new(at, null, false, 9), default)
                is { Items: [{ Branches: [_], Outcome: Outcome.Committed } only] }
                && await manager.AskAsync<OutcomeIs, AskOutcome>(at => new(at, only.Action), default)
                    is { Outcome: Outcome.Committed },
            "the manager has the decision");
    }
}
