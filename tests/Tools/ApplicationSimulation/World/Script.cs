using Ccr.ApplicationSimulation.Scheduling;
using Ccr.ApplicationSimulation.Servers;
using Ccr.ApplicationSimulation.Services;
using static Ccr.ApplicationSimulation.World.Deployment;

namespace Ccr.ApplicationSimulation.World;

/// <summary>The outcome of one seed.</summary>
/// <param name="Seed">The seed.</param>
/// <param name="Failure">Begins with the rule that was violated. Null if none was.</param>
/// <param name="Hash">The same for each run of the seed.</param>
/// <param name="Counts">How often each kind of event has happened.</param>
/// <param name="Transcript">Empty unless it was asked for.</param>
internal sealed record SeedResult(
    int Seed, string? Failure, ulong Hash, SortedDictionary<string, long> Counts, string Transcript);

/// <summary>The course of one seed: calls under faults, then recovery without faults, then the checks.</summary>
internal sealed class Script(Deployment world)
{
    private const long Second = 1_000_000, FaultsUs = 25 * Second, OutageUs = 110 * Second;

    /// <summary>The longest fault, and the longest pause of recovery, fit into this time.</summary>
    private const long RecoveryUs = 120 * Second;

    private Plan Plan => world.Plan;

    private Random Random => world.Random;

    private IEnumerable<Server> Originals => world.Servers.Take(Plan.Databases.Count);

    public static SeedResult Run(int seed, bool hasServices, bool isWritten)
    {
        Deployment world = new(seed, hasServices, isWritten);
        world.Transcript.Explain("plan", $"{world.Plan}");
        Enum scenario = world.Plan.Services?.Scenario ?? world.Plan.Promotion ?? world.Plan.Replication
            ?? (Enum)world.Plan.Scenario;
        world.Transcript.Count($"scenario {scenario}");
        try
        {
            world.Scheduler.Run(new Script(world).RunAsync);
        }
        catch (TimeoutException e)
        {
            Console.Error.WriteLine($"{world.Transcript.Text}seed {seed}: {e.Message}");
            throw;
        }

        Transcript transcript = world.Transcript;
        return new(seed, world.Scheduler.Failure, transcript.Hash, transcript.Counts, transcript.Text);
    }

    private async Task RunAsync()
    {
        ServiceScript? services = Plan.Services is null ? null : new(world, Plan.Services);
        Plan.Applications.ForEach(world.Supervise);
        (Plan.HasReaders ? world.Servers : []).ForEach(server => Reader.WatchPauses(world, server));
        await (services?.StartAsync() ?? PauseAsync(Random.Seconds(Plan.Scenario == Scenario.Ordinary ? 0 : 1, 3)));
        world.HasFaults = true;
        world.Scheduler.Preemption =
            Plan.Services is { IsHarmless: true } or { IsRace: true } ? 0 : Random.Pick([0, 0.0005, 0.003]);
        if (Plan.HasLongOutage)
        {
            BeginOutage();
        }

        await (world.Leaving?.RunAsync() ?? services?.ScenarioAsync()
            ?? Task.WhenAll(ScenarioAsync(), PauseAsync(FaultsUs)));
        (world.HasFaults, world.TakesCalls, world.Scheduler.Preemption) = (false, false, 0);
        world.Transcript.Event("script", "end of faults");
        if (Plan.HasLongOutage)
        {
            await AwaitAsync("Outage", WhyStandaloneStays, OutageUs - FaultsUs - (10 * Second));
            world.Servers[0].Start();
        }

        // A frozen replica's locks must end without it. What it does when it wakes up must do no harm.
        await AwaitAsync(
            "Liveness", WhyUnsettled, RecoveryUs + (Plan.HasLongOutage ? OutageUs : 0) + world.Broker.DelaysUs);
        if (world.Replicas.Exists(one => !one.IsIdle || one.Process.IsFrozen))
        {
            world.Replicas.FindAll(one => one.Process.IsFrozen).ForEach(one => world.Scheduler.Thaw(one.Process));
            await PauseAsync(Second);
            await AwaitAsync("Liveness", WhyUnsettled, RecoveryUs);
        }

        if (world.Promotions is { } promotions)
        {
            await AwaitAsync("Promotion", () => promotions.WhyUnreported, RecoveryUs);
        }

        if (world.Leaving is { } leaving)
        {
            await PauseAsync(LossCheck.ReportUs);
            leaving.Check.Judge();
            await leaving.CheckSilenceAsync();
        }

        if (services is not null && !world.NeedsOperator && world.Leaving is not { HasLostStore: true })
        {
            await services.CheckProgressAsync();
            await AwaitAsync("Liveness", () => WhyUnsettled() ?? services.WhySlotsStay(), RecoveryUs);
        }

        if (Plan.AwaitsCleanup)
        {
            world.Scheduler.DateOffset += TimeSpan.FromMinutes(10);
            await AwaitAsync("Cleanup", WhyDecisionsStay, 2 * RecoveryUs);
        }
    }

    private void BeginOutage()
    {
        world.IsStoreAway = true;
        world.Transcript.Event("script", "long outage of the store");
        if (Random.Chance(0.7))
        {
            world.Servers[0].Crash();
        }
        else
        {
            world.Hang(world.Servers[0], Random.Seconds(25, 50));
        }
    }

    private async Task ScenarioAsync()
    {
        switch (Plan.Scenario)
        {
            case var _ when Plan.Promotion is not null || Plan.Replication is not null:
                await PauseAsync(40 * Second);
                break;
            case Scenario.Restore:
                await RestoreAsync();
                break;
            case Scenario.Clone:
                await PauseAsync(Random.Seconds(1, 20));
                Server original = world.ServerOf(Random.Pick(Plan.Databases));

                // With the original store, a copy of PostgreSQL on the same port counts as its promoted standby.
                world.Servers.Add(original.Clone("staging", original == world.Servers[0] ? 5432 : 5433));
                world.ChangesHistory(original, "clone");
                await PauseAsync(Random.Seconds(0, 5));
                world.Start(Plan.Applications[0], world.Servers[^1]);
                break;
            case Scenario.OldDecisions or Scenario.Failover:
                for (long untilUs = world.Scheduler.NowUs + (40 * Second); world.Scheduler.NowUs < untilUs;)
                {
                    await PauseAsync(Random.Seconds(1, 6));
                    world.Scheduler.DateOffset += TimeSpan.FromSeconds(130);
                }

                break;
            default:
                await PauseAsync(Random.Seconds(5, 20));
                world.Scale(Plan.Applications[0], Random.Next(1, 4));
                break;
        }
    }

    /// <summary>Ccr detects the restore of its store, and that of a standalone transaction's decider.</summary>
    private async Task RestoreAsync()
    {
        bool isOfDecider = Plan.HasLongOutage && Plan.Databases.TrueForAll(one => one.Role == DatabaseRole.TwoPhase);
        Server server = world.Servers[isOfDecider ? 1 : 0];
        if (isOfDecider)
        {
            // Only replicas that start during the outage run standalone transactions alone.
            world.Replicas.ForEach(one => one.Kill(isMachineLost: false));
            world.Servers.ForEach(one => one.Storage.Prepared.ToList().ForEach(_ => isOfDecider = false));
        }

        await PauseAsync(Random.Seconds(3, 10));
        Storage dump = server.Storage.Copy();
        await PauseAsync(Random.Seconds(2, 10));
        for (int waits = Random.Pick([0, 4_000]); waits > 0 && !world.Ledger.IsHalfCommitted(server); waits--)
        {
            await PauseAsync(2_000);
        }

        if (server == world.Servers[0] ? !server.IsDown : isOfDecider && world.Servers[0].IsDown)
        {
            world.Replicas.ForEach(one => one.Kill(isMachineLost: false));
            world.Ledger.BeforeRestore(server);
            world.ChangesHistory(server, "restore");
            server.Restore(dump);
        }
    }

    /// <summary>Waits until nothing is left, and checks the ledger meanwhile.</summary>
    private async Task AwaitAsync(string rule, Func<string?> whatIsLeft, long limitUs)
    {
        long untilUs = world.Scheduler.NowUs + limitUs, excusedUs = world.Scheduler.NowUs + (30 * Second);
        for (int clean = 0; clean < 2; await PauseAsync(Second / 2))
        {
            world.Ledger.Check();
            world.Payments.Check();
            world.Receipts.Check();
            string? left = whatIsLeft();
            clean = left is null ? clean + 1 : 0;
            if (left is not null && world.NeedsOperator && world.Scheduler.NowUs > excusedUs)
            {
                world.Transcript.Event("script", "left to an operator", left);
                return;
            }

            if (left is not null && world.Scheduler.NowUs > untilUs)
            {
                world.Scheduler.Fail($"{rule}: {limitUs / Second} s after the last fault, {left}.");
            }
        }
    }

    /// <summary>A standalone branch that cannot hold on to the store's database needs no store.</summary>
    private string? WhyStandaloneStays() => Originals.Skip(1).SelectMany(one => one.Storage.Prepared)
        .FirstOrDefault(one => world.Servers[0].IsDown && one.Name!.Contains("shop-r0", StringComparison.Ordinal)
            && !world.Replicas.TrueForAll(replica => replica.Process.IsFrozen)) is { } branch
        ? $"the standalone branch {branch.Name} is prepared"
        : null;

    private string? WhyUnsettled()
    {
        foreach (Server server in Originals)
        {
            if (server.IsDown || server.IsStandbyStalled || world.HangsUntilUs(server) > world.Scheduler.NowUs)
            {
                return $"{server.Host} is still away";
            }

            if (server.Storage.Prepared is [var branch, ..])
            {
                return $"{branch.Name} is prepared in {server.Host}";
            }

            if (server.Storage.Tables.Values.SelectMany(table => table.Rows.Values)
                .FirstOrDefault(one => one.Owner is not null) is { } row)
            {
                return $"{server.Host}/{row.Owner!.Session?.Id} locks a row of {row.Table.Name}";
            }
        }

        return world.Replicas.Find(one => !one.IsIdle && !one.Process.IsFrozen) is { } busy ? $"{busy.Name} is busy"
            : world.Ledger.Undelivered is { } attempt ? $"the message of {attempt} has not arrived"
            : world.Payments.WhyUnsettled ?? world.Receipts.WhyUnhandled ?? WhyJobsStay();
    }

    private string? WhyJobsStay() => (
        from server in Originals
        from table in server.Storage.Tables.Values
        where table.Name is "ccr.outbox_jobs" or "ccr_outbox_jobs" or "ccr.outbox_calls" or "ccr_outbox_calls"
        from row in table.Committed
        select $"{table.Name} in {server.Host} has the row {row[0]}, {row[1]}").FirstOrDefault();

    /// <summary>
    /// A replica cleans a generic database only after it has used it. Only its own process deletes a standalone
    /// decision there.
    /// </summary>
    private string? WhyDecisionsStay() =>
        Originals.SelectMany(server => server.Storage.Tables.Values.Where(
            table => (table.Name is "ccr.decisions" or "ccr_decisions"
                    || (table.Name == "ccr_outcomes" && world.Replicas.TrueForAll(one => one.HasUsedGeneric)
                    && !world.Transcript.Counts.ContainsKey("statements for standalone branches")))
                && table.Committed.Any(row => Sql.Values.IsTrue(row[1])))
            .Select(table => $"{table.Name} in {server.Host} has a commit decision")).FirstOrDefault();
}
