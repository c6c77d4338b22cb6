using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Servers;

namespace Ccr.ApplicationSimulation.World;

/// <summary>A sequence of faults that independent random faults would need thousands of seeds to produce.</summary>
internal enum Trap
{
    None,

    /// <summary>A participant and the replica die after the decision, and that server stays down for long.</summary>
    SilentParticipant,

    /// <summary>Scans are answered late, and the second phase is slow.</summary>
    SlowScans,

    /// <summary>A log write is stored, its reply is lost, and the writer is frozen until it is taken over.</summary>
    LostLogReply,

    /// <summary>A replica wakes up after its slot was freed, prepares a branch, and dies.</summary>
    LatePrepare,

    /// <summary>A replica freezes for good while it reads the decision of a dead one.</summary>
    FrozenReader,

    /// <summary>A replica without a slot wakes up after its sessions were ended, writes, and freezes again.</summary>
    SecondFreeze,
}

/// <summary>Injects the faults of the plan's <see cref="Trap"/>.</summary>
internal sealed class Traps(Deployment world)
{
    private List<Replica>? _beforeOutage;
    private (Replica? Replica, Server? Server, long AtUs) _lastWrite;
    private Replica? _victim;
    private long _wakesAtUs;

    private Random Random => world.Random;

    private Server Store => world.Servers[0];

    /// <summary>Returns what happens at the server instead of the statement, or null if it is no concern.</summary>
    public Action? AtStatement(Replica replica, Link link, Request request, Action execute)
    {
        bool Has(params string[] texts) => texts.Any(one => request.Text.Contains(one, StringComparison.Ordinal));
        bool commitsPrepared = Has("COMMIT PREPARED", "XA COMMIT") && !Has("ONE PHASE");
        bool prepares = Has("PREPARE TRANSACTION", "XA PREPARE");
        switch (world.Plan.Trap)
        {
            case Trap.LatePrepare when replica == _victim && prepares && world.Scheduler.NowUs >= _wakesAtUs:
                world.After(0, () => replica.Kill(isMachineLost: false));
                return execute;
            case var _ when !world.HasFaults || world.Plan.StatementFaults == 0:
                return null;
            case Trap.None when (Has("WITH CONSISTENT SNAPSHOT") || Has("pg_export_snapshot")) && Random.Chance(0.4):
                DisturbSnapshot(replica, link);
                return execute;
            case Trap.SilentParticipant when _victim is null && commitsPrepared && link.Server != Store:
                (_victim = replica).Kill(isMachineLost: false);
                return () => world.Faults.Crash(link.Server, Random.Seconds(35, 45));
            case Trap.SlowScans when Has("pg_prepared_xacts", "XA RECOVER") && Random.Chance(0.7):
                return (() => replica.Network.DelayReply(link, Random.Seconds(1.5, 3.5))) + execute;
            case Trap.SlowScans when commitsPrepared && link.Server.Database != world.Plan.Outbox:
                replica.Network.Delay(link, Random.Seconds(3, 7));
                return execute;
            case Trap.LostLogReply when Has("ccr_log", "ccr.log") && Random.Chance(0.3):
                request.Answered = () => world.Scheduler.Post(replica.Process, 100, () => link.Break());
                world.Freeze(replica, Random.Seconds(8, 18));
                return execute;
            case Trap.LatePrepare when _victim is null && Has("INTO effects"):
                _lastWrite = (replica, link.Server, world.Scheduler.NowUs);
                return execute;
            case Trap.LatePrepare when _victim is null && Has("XA START", "BEGIN") && FollowsWrite(replica, link):
                // A takeover ends the open transactions. This one begins afterwards, so it can still be prepared.
                _wakesAtUs = world.Scheduler.NowUs + Random.Seconds(17, 24);
                replica.Network.Delay(link, _wakesAtUs - world.Scheduler.NowUs);
                world.After(0, () => FreezeUntilFreed(replica));
                _victim = replica;
                return execute;
            case Trap.FrozenReader when commitsPrepared && _victim is null:
                (_victim = replica).Kill(isMachineLost: false);
                return static () => { };
            case Trap.FrozenReader when Has("SELECT committed") && !replica.Network.HasLateMessages:
                world.Freeze(replica, null);
                return execute;
            case Trap.SecondFreeze when _beforeOutage is null:
                _beforeOutage = world.Replicas;
                replica.Kill(isMachineLost: false);
                return execute;
            case Trap.SecondFreeze when Has("INTO effects") && !_beforeOutage.Contains(replica):
                FreezeTwice(replica);
                return execute;
            default:
                return null;
        }
    }

    /// <summary>True if the statement probably belongs to the second branch of a transaction.</summary>
    private bool FollowsWrite(Replica replica, Link link) =>
        _lastWrite.Replica == replica && _lastWrite.Server != link.Server
        && world.Scheduler.NowUs < _lastWrite.AtUs + 50_000;

    private void FreezeTwice(Replica replica)
    {
        if (_victim is null)
        {
            (_victim, _wakesAtUs) = (replica, world.Scheduler.NowUs + Random.Seconds(7, 15));
            world.Freeze(replica, _wakesAtUs - world.Scheduler.NowUs);
        }
        else if (replica == _victim && world.Scheduler.NowUs >= _wakesAtUs && !replica.Network.HasLateMessages)
        {
            world.Freeze(replica, null);
        }
    }

    /// <summary>One database's snapshot is late. Meanwhile the reader may freeze, or lose its locks.</summary>
    private void DisturbSnapshot(Replica replica, Link link)
    {
        replica.Network.Delay(link, Random.Seconds(0.3, 0.9));
        if (Random.Chance(0.1))
        {
            world.Freeze(replica, Random.Seconds(4, 6));
        }
        else if (Random.Chance(0.3))
        {
            world.Servers.ForEach(server => server.Pause?.Session?.Terminate());
        }
    }

    /// <summary>It cannot reach the store when it wakes up, so it does not learn at once that it was fenced.</summary>
    private void FreezeUntilFreed(Replica replica)
    {
        world.Freeze(replica, _wakesAtUs - world.Scheduler.NowUs);
        world.After(_wakesAtUs - world.Scheduler.NowUs - 1, () => replica.Network.CutOff(Store, Random.Seconds(2, 6)));
    }
}
