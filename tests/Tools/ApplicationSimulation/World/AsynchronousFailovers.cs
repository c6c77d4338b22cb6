using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Servers;

namespace Ccr.ApplicationSimulation.World;

/// <summary>What the asynchronous standbys of a seed do before they are promoted.</summary>
internal enum Replication
{
    /// <summary>They stay connected, and up to 300 ms behind.</summary>
    Lagging,

    /// <summary>One hangs or disconnects for seconds. It then returns, or is promoted.</summary>
    Leaving,
}

/// <summary>
/// Kills primaries during commits, and promotes their asynchronous standbys. A standby that has stayed within the limit
/// must lose no transaction. The promotion of one that was left out must be reported if it has lost one.
/// </summary>
internal sealed class AsynchronousFailovers(Deployment world, Replication kind)
{
    private const int HeuristicDamage = 61;

    private long _dueUs = 6_000_000;
    private bool _hasLoss, _hasDamage, _hasKilled;

    /// <summary>Null once a loss has been reported.</summary>
    public string? WhyUnreported => _hasLoss && !_hasDamage ? "a transaction is lost, and nobody was told" : null;

    /// <summary>True if Ccr has no reason to leave a standby out.</summary>
    public bool AwaitsAll => kind == Replication.Lagging;

    private Random Random => world.Random;

    public void Follow(Server server) =>
        server.Follower = new(server, TimeSpan.FromMicroseconds(Random.Seconds(0.005, 0.3)));

    /// <summary>Only the process that has prepared a branch knows that the standby has got it.</summary>
    public void Logged(int id)
    {
        _hasDamage |= id == HeuristicDamage;
        if (id == HeuristicDamage && AwaitsAll && !_hasKilled)
        {
            world.Scheduler.Fail("Promotion: damage is reported, and nothing was lost.");
        }
    }

    /// <summary>Returns what happens at the server instead of the statement.</summary>
    public Action AtStatement(Replica replica, Link link, Request request, Action execute)
    {
        bool commits = request.Text.Contains("COMMIT", StringComparison.Ordinal);
        if (!world.HasFaults || _hasLoss || !commits)
        {
            return execute;
        }

        if (world.Scheduler.NowUs >= _dueUs && Random.Chance(0.3))
        {
            _dueUs = long.MaxValue;
            Server server = Random.Pick(world.Servers);
            world.After(Random.Seconds(0, 0.1), AwaitsAll ? () => Kill(server, replica) : () => Leave(server));
        }
        else if (AwaitsAll && Random.Chance(0.1))
        {
            world.Transcript.Event(replica.Name, $"fault {Fault.LostReply}", link.Server.Host);
            request.Answered = () => world.Scheduler.Post(replica.Process, 100, () => link.Break());
        }

        // The decision becomes old enough for its deletion.
        bool ages = world.Plan.HasAgingDecisions && request.Text.Contains("PREPARED", StringComparison.Ordinal);
        world.Scheduler.DateOffset += TimeSpan.FromSeconds(ages ? 130 : 0);
        return execute;
    }

    private void Kill(Server server, Replica replica)
    {
        if (Random.Chance(0.2) && !replica.Process.IsDead)
        {
            _hasKilled = true;
            replica.Kill(isMachineLost: false);
        }

        Promote(server);
    }

    private void Leave(Server server)
    {
        AsynchronousStandby standby = server.Follower!;
        (standby.Hangs, standby.IsConnected) = Random.Chance(0.5) ? (true, true) : (false, false);
        world.Transcript.Event(server.Host, "fault StandbyLeaves");
        world.After(Random.Seconds(1, 9), () =>
        {
            if (Random.Chance(0.6))
            {
                Promote(server);
                return;
            }

            (standby.Hangs, standby.IsConnected, _dueUs) = (false, true, world.Scheduler.NowUs + Random.Seconds(2, 5));
            standby.Ship();
        });
    }

    private void Promote(Server server)
    {
        AsynchronousStandby standby = server.Follower!;
        standby.IsConnected = false;
        world.Transcript.Event(server.Host, "fault AsynchronousPromotion");
        if (!AwaitsAll)
        {
            _hasLoss = world.Ledger.Returned.Exists(one => !one.Call.MayBeLost && one.Call.Writes.Contains(server)
                && !Ledger.IsKept(standby.Received, one.Number));
            world.Ledger.ExcuseAll();
        }

        server.Crash();
        world.After(Random.Seconds(1, 4), () =>
        {
            world.ChangesHistory(server, "failover");
            server.FailOver(standby.Received);
            Follow(server);
            _dueUs = world.Scheduler.NowUs + Random.Seconds(4, 9);
        });
    }
}
