using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Servers;
using Ccr.ApplicationSimulation.World;

namespace Ccr.ApplicationSimulation.Services;

/// <summary>The faults of a seed that aim at a call which the caller's database decides.</summary>
internal enum CallTrap
{
    None,

    /// <summary>Links break, or replicas end, while the decision is on its way. The question races it.</summary>
    Crossing,

    /// <summary>A service freezes between its PREPARE and its vote, and votes after its takeover.</summary>
    PausedService,

    /// <summary>The reply to the decision is lost, and the caller sleeps until the decision is deleted.</summary>
    LostDecision,

    /// <summary>A branch stays prepared until its decision is old enough for deletion. Then its service dies.</summary>
    OldDecision,

    /// <summary>The callers die after a decision, and only a replica on a clone of their database is linked.</summary>
    StagingCaller,
}

/// <summary>Injects the faults of the plan's <see cref="CallTrap"/>.</summary>
internal sealed class CallTraps(Deployment world)
{
    private const long Second = 1_000_000;

    private long _notBeforeUs;
    private bool _hasCrossed;
    private Replica? _staging;

    private Random Random => world.Random;

    private ApplicationPlan Caller => world.Plan.Applications[0];

    private ApplicationPlan Service => world.Plan.Applications[1];

    public static bool IsOfCall(string text) => text.Contains("/s2", StringComparison.Ordinal);

    /// <summary>Runs beside the callers. The first cleanup of a replica comes 20 s after its start.</summary>
    public async Task RunAsync()
    {
        if (world.Plan.Services!.Trap == CallTrap.StagingCaller)
        {
            await Deployment.PauseAsync(Second);
            Server decider = world.ServerOf(Caller.Databases[^1]);
            world.Servers.Add(decider.Clone("staging", decider == world.Servers[0] ? 5432 : 5433));
            world.ChangesHistory(decider, "clone");
            _staging = world.Start(Caller, world.Servers[^1]);
        }

        await Deployment.PauseAsync(world.Plan.Services.Trap == CallTrap.Crossing ? 15 * Second : 35 * Second);
        _staging?.Kill(isMachineLost: false);
        world.Scale(Caller, Caller.Replicas);
    }

    /// <summary>Returns what happens at the server instead of the statement, or null if it is no concern.</summary>
    public Action? AtStatement(Replica replica, Link link, Request request, Action execute)
    {
        bool Has(string text) => request.Text.Contains(text, StringComparison.Ordinal);
        if (world.Plan.Services!.Trap == CallTrap.Crossing && Has("COMMIT PREPARED")
            && world.ServerOf(Service.Databases[0]) == link.Server && _hasCrossed && Random.Chance(0.5))
        {
            replica.Network.Delay(link, Random.Seconds(0, 3)); // whatever follows the commit must wait for recovery
            return execute;
        }

        if (!world.HasFaults || replica.IsStaging || world.Scheduler.NowUs < _notBeforeUs)
        {
            return null;
        }

        bool decides = replica.Application == Caller && Has("INTO ccr.decisions") && Has("COMMIT")
            && world.ServerOf(Service.Databases[0]).Storage.Prepared.Exists(one => IsOfCall(one.Name!));
        switch (world.Plan.Services!.Trap)
        {
            case CallTrap.Crossing when decides && Random.Chance(0.4):
                (_notBeforeUs, _hasCrossed) = (world.Scheduler.NowUs + (2 * Second), true);
                replica.Network.Delay(link, Random.Pick([0, Random.Seconds(0, 3), Random.Seconds(0, 9)]));
                world.After(0, () => Cross(replica));
                return execute;
            case CallTrap.PausedService when Has("PREPARE TRANSACTION") && IsOfCall(request.Text):
                _notBeforeUs = world.Scheduler.NowUs + (15 * Second);
                Pause(replica, link.Server);
                return execute;
            case CallTrap.LostDecision when decides:
                _notBeforeUs = long.MaxValue;
                request.Answered = () => LoseReply(replica, link);
                return execute;
            case CallTrap.OldDecision when Has("COMMIT PREPARED") && IsOfCall(request.Text):
                (_notBeforeUs, world.Scheduler.DateOffset) = (long.MaxValue, TimeSpan.FromMinutes(10));
                world.After(Random.Seconds(20, 25), () => replica.Kill(isMachineLost: false));
                return static () => { };
            case CallTrap.StagingCaller when decides && _staging is { IsIdle: true }:
                _notBeforeUs = long.MaxValue;
                request.Answered = KillCallers;
                return execute;
            default:
                return null;
        }
    }

    private void Cross(Replica caller)
    {
        bool kills = Random.Chance(0.5);
        foreach (Replica victim in Random.Pick([[caller], world.ReplicasOf(Service), world.Replicas]))
        {
            if (kills)
            {
                victim.Kill(isMachineLost: false);
            }
            else
            {
                world.Network.Reset(victim.Process);
            }
        }
    }

    /// <summary>Neither the service nor one of its callers learns of the takeover before the vote.</summary>
    private void Pause(Replica service, Server store)
    {
        (long forUs, Replica caller) = (Random.Seconds(7, 10), Random.Pick(world.ReplicasOf(Caller)));
        world.Freeze(service, forUs);
        world.After(forUs - 1, () => service.Network.CutOff(store, Second));
        foreach (Replica other in world.ReplicasOf(Service).Where(one => one != service))
        {
            world.Network.Partition(caller.Process, other.Process, forUs + Second);
        }
    }

    private void LoseReply(Replica replica, Link link)
    {
        world.Freeze(replica, Random.Seconds(24, 30));
        world.Scheduler.Post(replica.Process, 0, () => link.Break());
        world.Network.Reset(replica.Process);
        world.After(3 * Second, () => world.Scheduler.DateOffset += TimeSpan.FromMinutes(10));
    }

    private void KillCallers()
    {
        world.ReplicasOf(Caller).ForEach(one => one.Kill(isMachineLost: false));
        world.Scale(Caller, 0);
    }
}
