using Ccr.Resources.Databases;

namespace Ccr.Simulation.Store;

/// <summary>
/// A series of events that lose nothing, mixed with kills. Each keeps to a proof of ADR 0030. After each, all branches
/// must end within 30 s, and then every replica must become healthy. An event yields the conditions that it waits for.
/// </summary>
internal sealed class OrdinaryEvents(StoreWorld world)
{
    private const int Count = 8;
    private const long LimitUs = 30_000_000, StepUs = 100_000;

    private SimReplica? _ofClone;

    private List<SimReplica> Replicas => [.. world.Replicas.Where(one => !one.IsDead && !one.IsOfClone)];

    internal void Run()
    {
        Func<IEnumerable<Wait>>[] kinds =
            [Deploy, Deploy, ScaleToZero, SwitchOver, Restart, Upgrade, Maintain, Clone];
        Await(Fill().Concat(Settle()));
        for (int i = 0; i < Count && !world.HasFailed; i++)
        {
            Await(world.Chance.Pick(kinds)());
            Await(Replicas.Count == 0 || world.Chance.Chance(0.5) ? Fill() : []);
            Await(Settle().Concat(Fill()).Concat(Settle()));
        }
    }

    private void Await(IEnumerable<Wait> waits)
    {
        foreach (Wait wait in waits.TakeWhile(_ => !world.HasFailed))
        {
            long limitUs = world.Clock.NowUs + LimitUs;
            while (!world.HasFailed && wait() is { } left)
            {
                if (world.Clock.NowUs >= limitUs)
                {
                    world.Fail($"V1: After 30 s, {left}.");
                }

                world.Clock.RunUntil(world.Clock.NowUs + StepUs);
            }
        }
    }

    private Wait Passes(long us)
    {
        long untilUs = world.Clock.NowUs + us;
        return () => world.Clock.NowUs < untilUs ? "the event still lasts" : null;
    }

    private IEnumerable<Wait> Fill()
    {
        while (Replicas.Count < StoreWorld.Size)
        {
            world.StartReplica();
            yield return Passes(world.Chance.Between(0, 1_200_000));
        }
    }

    /// <summary>The liveness invariant.</summary>
    private IEnumerable<Wait> Settle()
    {
        yield return BranchesEnd();
        yield return () => Replicas.Select(one => one.WhyUnhealthy).OfType<string>().FirstOrDefault()
            ?? (world.Store.Tables.Execute($"SELECT node FROM ccr_slots WHERE status <> '{SlotRow.Free}'").Count
                > Replicas.Count ? "the slot of a dead replica is not free" : null);

        // Only a replica that has had a whole heartbeat can run through the next event.
        yield return Passes(3_000_000);
    }

    private Wait BranchesEnd()
    {
        world.Transactions.RemoveAll(one => one.HasEnded);
        List<SimTransaction> begun = [.. world.Transactions];
        return () => begun.Find(one => one.IsPrepared) is { } left ? $"{left.Action} is still prepared" : null;
    }

    private static IEnumerable<Wait> End(SimReplica replica, bool isKilled)
    {
        replica.End(isKilled);
        yield return () => replica.IsDead ? null : $"{replica.Name} still runs";
    }

    private IEnumerable<Wait> KillOne() => End(world.Chance.Pick(Replicas), isKilled: true);

    /// <summary>A rolling deployment adds the database audit, or removes it.</summary>
    private IEnumerable<Wait> Deploy()
    {
        bool removes = world.Databases.Contains("audit");
        world.Note(removes ? "deployments that remove a database" : "deployments that add a database");
        world.Databases = removes ? StoreWorld.Two : [.. StoreWorld.Two, "audit"];
        List<SimReplica> old = Replicas;
        return old.SelectMany(replica => Replace(replica, isLastWithAudit: removes && replica == old[^1]));
    }

    private IEnumerable<Wait> Replace(SimReplica replica, bool isLastWithAudit)
    {
        world.StartReplica();
        yield return Passes(world.Chance.Between(1_000_000, 4_000_000));
        if (isLastWithAudit)
        {
            replica.Writes = StoreWorld.Two; // only a replica that has the database can end a branch there
            yield return BranchesEnd();
        }

        foreach (Wait wait in End(replica, world.Chance.Chance(0.6)))
        {
            yield return wait;
        }
    }

    private IEnumerable<Wait> ScaleToZero()
    {
        world.Note("scalings to zero");
        return Replicas.SelectMany(one => End(one, world.Chance.Chance(0.6)));
    }

    private IEnumerable<Wait> Restart()
    {
        world.Note("server restarts");
        return KillOne().Concat(Outage(world.Chance.Chance(0.5) ? world.Store : world.Other, () => { }));
    }

    private IEnumerable<Wait> SwitchOver()
    {
        world.Note(world.LosesNothing ? "switchovers with a proof" : "switchovers without a proof");
        return Amid(world.LosesNothing, Outage(world.Store, world.Store.Promote));
    }

    private IEnumerable<Wait> Upgrade()
    {
        SimSqlServer server = world.Chance.Chance(0.5) ? world.Store : world.Other;
        world.Note(server == world.Store ? "upgrades of the store" : "upgrades of another server");
        return Amid(mayHaveBranches: false, Outage(server, server.Upgrade)).Concat(AllScan());
    }

    private IEnumerable<Wait> Maintain()
    {
        world.Note("tables rebuilt");
        return Amid(world.IsDirect || world.LosesNothing, Rebuild()).Concat(AllScan());

        IEnumerable<Wait> Rebuild()
        {
            world.Store.RebuildTables();
            yield break;
        }
    }

    /// <summary>The clone shares the original's other server, and runs until the next one is made.</summary>
    private IEnumerable<Wait> Clone()
    {
        world.Note("clones");
        _ofClone?.Die(endsSessions: true);
        SimSqlServer clone =
            world.Store.CloneTo(world.Fault == StoreFault.CloneHasSameMachine ? world.Store.Machine : "staging");
        yield return Passes(world.Chance.Between(0, 2_000_000));
        _ofClone = world.StartReplica(clone);
        foreach (Wait wait in KillOne())
        {
            yield return wait;
        }
    }

    /// <summary>A replica is killed just before an event. Without a proof, nothing may be unfinished then.</summary>
    private IEnumerable<Wait> Amid(bool mayHaveBranches, IEnumerable<Wait> happens)
    {
        world.IsPaused = !mayHaveBranches;
        yield return mayHaveBranches ? () => null : BranchesEnd();
        foreach (Wait wait in KillOne().Concat(happens))
        {
            yield return wait;
        }

        world.IsPaused = false;
    }

    private IEnumerable<Wait> Outage(SimSqlServer server, Action change)
    {
        server.Stop();
        yield return Passes(world.Chance.Between(100_000, 12_000_000));
        change();
        server.Start();
    }

    /// <summary>A replica has run through an event only when it has noticed it. Its branches count meanwhile.</summary>
    private IEnumerable<Wait> AllScan()
    {
        Wait scans = Passes(26_000_000);
        yield return BranchesEnd();
        yield return scans;
    }

    /// <summary>Returns what is still missing, or null.</summary>
    private delegate string? Wait();
}
