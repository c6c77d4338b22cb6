using Ccr.ApplicationSimulation.Sql;
using Ccr.ApplicationSimulation.World;
using static Ccr.ApplicationSimulation.World.Deployment;

namespace Ccr.ApplicationSimulation.Services;

/// <summary>The parts of a <see cref="Script"/> that only a seed with services has.</summary>
internal sealed class ServiceScript(Deployment world, ServicePlan plan)
{
    private const long Second = 1_000_000, ProgressUs = 60 * Second;

    private Random Random => world.Random;

    /// <summary>Waits for the first replicas. Some seeds have faults during their start.</summary>
    public async Task StartAsync()
    {
        bool waits = plan.Scenario != ServiceScenario.Mixed || Random.Chance(0.8);
        while (waits && world.Replicas.Count(one => one.HasStarted) < plan.Applications.Sum(one => one.Replicas))
        {
            await PauseAsync(Second / 10);
        }
    }

    public Task ScenarioAsync() => plan.Scenario switch
    {
        ServiceScenario.Mixed => ScaleAsync(),
        ServiceScenario.Blackout => BlackOutAsync(),
        ServiceScenario.Rolling => Task.WhenAll(plan.Applications.Select(ReplaceAsync)),
        ServiceScenario.BlueGreen => SwitchAsync(),
        ServiceScenario.Repeats => PauseAsync(2 * Second),
        ServiceScenario.Trapped => world.CallTraps!.RunAsync(),
        ServiceScenario.LaggingStandbys => PauseAsync(25 * Second),
        _ => plan.IsRace ? AwaitCallersAsync() : PauseAsync(4 * Second),
    };

    /// <summary>After the faults, each caller has to commit a transaction through all its services again.</summary>
    public async Task CheckProgressAsync()
    {
        long untilUs = world.Scheduler.NowUs + ProgressUs;
        while (world.Absent is not null && world.Scheduler.NowUs < untilUs)
        {
            await PauseAsync(Second / 10);
        }

        List<Replica> waiting = world.Replicas.FindAll(one => one is { IsIdle: true, Application.Calls: not [] });
        waiting.ForEach(one => world.Scheduler.Post(one.Process, 0, () => world.Scheduler.Watch(ProbeAsync(one))));
        for (; waiting is [var first, ..]; await PauseAsync(Second / 10))
        {
            if (world.Scheduler.NowUs > untilUs)
            {
                world.Scheduler.Fail($"Progress: {first.Name} cannot commit, {ProgressUs / Second} s after recovery.");
            }
        }

        async Task ProbeAsync(Replica replica)
        {
            while (!await replica.Host!.Workload.CallAsync(isPlain: true))
            {
                await PauseAsync(Second);
            }

            waiting.Remove(replica);
        }
    }

    /// <summary>A slot is freed when its log has no unfinished transaction.</summary>
    public string? WhySlotsStay() => (
        from application in plan.Applications
        from table in world.ServerOf(application.Databases[0]).Storage.Tables.Values
        where plan.AwaitsSlots && table.Name is "ccr.slots" or "ccr_slots"
        let taken = table.Committed.Count(row => row.Any(value => Values.Text(value) is "taken" or "unfinished"))
        where taken > world.ReplicasOf(application).Count
        select $"{application.Name} has {taken} slots in use, and fewer replicas").FirstOrDefault();

    private async Task AwaitCallersAsync()
    {
        while (!world.Replicas.TrueForAll(one => one.IsIdle))
        {
            await PauseAsync(Second / 10);
        }
    }

    private async Task ScaleAsync()
    {
        await PauseAsync(Random.Seconds(1, 5));
        world.Scale(Random.Pick(plan.Applications), Random.Next(1, 4));
        await PauseAsync(Random.Seconds(1, 6));
    }

    private async Task BlackOutAsync()
    {
        await PauseAsync(Random.Seconds(0.5, 2));
        for (int left = 2_000; left > 0 && world.Servers.Count(one => one.Storage.Prepared.Count > 0) < 2; left--)
        {
            await PauseAsync(2_000);
        }

        await PauseAsync(Random.Seconds(0, 0.02));
        await Task.WhenAll(plan.Applications.FindAll(_ => Random.Chance(0.7)).Select(RestartAsync));

        async Task RestartAsync(ApplicationPlan application)
        {
            world.Transcript.Event("script", "blackout", application.Name);
            world.ReplicasOf(application).ForEach(one => one.Kill(isMachineLost: Random.Chance(0.2)));
            world.Scale(application, 0);
            await PauseAsync(Random.Seconds(0, Random.Pick([1, 1, 10])));
            world.Scale(application, Random.Next(1, 3));
        }
    }

    /// <summary>The callers pause after the switch, so that the first transactions find only expired leases.</summary>
    private async Task SwitchAsync()
    {
        ApplicationPlan service = Random.Chance(0.7) ? plan.Applications[^1] : plan.Applications[1];
        List<Replica> blue = world.ReplicasOf(service);
        List<Replica> green = [.. Enumerable.Range(0, Random.Next(1, 3)).Select(_ => world.Start(service))];
        green.ForEach(one => one.Host!.UnroutedSinceUs = long.MinValue / 2);
        while (!green.TrueForAll(one => one.HasStarted))
        {
            await PauseAsync(Second / 10);
        }

        await PauseAsync(Random.Seconds(0.5, 2));
        world.Transcript.Event("script", "switch of the balancer", service.Name);
        green.ForEach(one => one.Host!.UnroutedSinceUs = null);
        blue.ForEach(one => one.Host!.UnroutedSinceUs = world.Scheduler.NowUs);
        await PauseAsync(Random.Pick([0, Second]));
        world.HasFaults = false;
        await PauseAsync(Random.Seconds(5, 6));
        world.HasFaults = true;
        await PauseAsync(Second);
    }

    private async Task ReplaceAsync(ApplicationPlan application)
    {
        foreach (Replica old in world.ReplicasOf(application).Take(2))
        {
            Replica next = world.Start(application);
            while (!next.HasStarted)
            {
                await PauseAsync(Second / 10);
            }

            await PauseAsync(Random.Seconds(0, 2));
            old.Stop();
        }

        await PauseAsync(Second);
    }
}
