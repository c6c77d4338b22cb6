using Ccr.ApplicationSimulation.World;

namespace Ccr.ApplicationSimulation.Services;

/// <summary>An application's part of transactions that wait for each other's locks or connections.</summary>
internal sealed class WaitWorkload(
    Deployment world, Replica replica, CcrRuntime ccr, Func<Attempt, string, CancellationToken, Task> request)
{
    public const string PoolSettings = ";Pooling=true;Maximum Pool Size=2;Timeout=15";

    private Random Random => world.Random;

    private ApplicationPlan Application => replica.Application;

    private ServiceScenario Scenario => world.Plan.Services!.Scenario;

    /// <summary>Begins a few transactions at about the same time. A service begins fewer.</summary>
    public async Task RunCallersAsync()
    {
        while (!world.HasFaults && world.TakesCalls)
        {
            await Deployment.PauseAsync(100_000);
        }

        int most = Scenario == ServiceScenario.SmallPools ? 12 : 3;
        int count = Application == world.Plan.Applications[0] ? (most + Application.Replicas - 1) / Application.Replicas
            : Random.Chance(0.3 / Application.Replicas) ? 1 : 0;
        await Task.WhenAll(Enumerable.Range(0, count).Select(_ => CommitAsync()));
    }

    /// <summary>Uses each database and calls each service. In LongWaits, the order is that of the plan.</summary>
    public async Task WorkAsync(Attempt attempt, CancellationToken cancel)
    {
        List<Func<Task>> steps =
        [
            .. Application.Databases.Select(database => (Func<Task>)(() => WriteAsync(attempt, database, cancel))),
            .. Application.Calls.Select(service => (Func<Task>)(() => request(attempt, service, cancel))),
        ];
        foreach (Func<Task> step in steps.OrderBy(_ => Scenario == ServiceScenario.LongWaits ? 0 : Random.Next()))
        {
            await step();
            await Deployment.PauseAsync(Random.Seconds(0, 0.05));
        }
    }

    private async Task WriteAsync(Attempt attempt, DatabasePlan database, CancellationToken cancel)
    {
        long row = world.Ledger.Write(attempt, world.ServerOf(database));
        await ExecuteAsync($"INSERT INTO effects VALUES ({row})");

        // A transaction that skips a row meets the others further on, so that waits form chains.
        if (Scenario != ServiceScenario.SmallPools && Random.Chance(0.8) && !IsRevisited(database))
        {
            await ExecuteAsync("UPDATE accounts SET balance = balance + 1");
        }

        async Task ExecuteAsync(string sql) =>
            await Workload.ExecuteAsync(await ccr.OpenAsync(database.Name, cancel), sql, cancel);
    }

    /// <summary>A diamond reaches its last service twice, so its lock has no place in one order.</summary>
    private bool IsRevisited(DatabasePlan database) => Scenario == ServiceScenario.LongWaits
        && world.Plan.Services!.IsDiamond && world.Plan.Applications[^1].Databases.Contains(database);

    private async Task CommitAsync()
    {
        await Deployment.PauseAsync(Random.Seconds(0, 0.05));
        Call call = world.Ledger.Begin([]);
        call.IsPlain = true;
        await new Workload(world, replica, ccr).RunAsync(call, async (attempt, cancel) =>
        {
            await WorkAsync(attempt, cancel);
            await Deployment.PauseAsync(Scenario == ServiceScenario.LongWaits ? Random.Seconds(1, 2.5) : 0);
        });
        if (call.Told != Told.Committed)
        {
            world.Scheduler.Fail($"Deadlock: call {call.Number} of {replica.Name} has not committed in time.");
        }
        else if (call.Attempts.Count > 1 && Scenario != ServiceScenario.LockCycles)
        {
            world.Scheduler.Fail($"Availability: a transaction of {replica.Name} was retried needlessly.");
        }
    }
}
