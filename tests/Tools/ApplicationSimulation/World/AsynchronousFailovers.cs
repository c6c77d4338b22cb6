using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Servers;

namespace Ccr.ApplicationSimulation.World;

/// <summary>What the asynchronous standbys of a seed do before they are promoted.</summary>
internal enum Replication
{
    /// <summary>They stay connected, and up to 300 ms behind.</summary>
    Lagging,

    /// <summary>Some hang or disconnect, and processes restart. See <see cref="LeavingStandbys"/>.</summary>
    Leaving,
}

/// <summary>
/// Kills primaries during commits, and promotes their asynchronous standbys. These have stayed within the limit, so
/// they must lose no transaction.
/// </summary>
internal sealed class AsynchronousFailovers(Deployment world)
{
    private long _dueUs = 6_000_000;
    private bool _hasKilled;

    private Random Random => world.Random;

    public void Follow(Server server) =>
        server.Follower = new(server, TimeSpan.FromMicroseconds(Random.Seconds(0.005, 0.3)));

    /// <summary>Only the process that has prepared a branch knows that the standby has got it.</summary>
    public void Logged(int id)
    {
        if (id == LossCheck.HeuristicDamage && !_hasKilled)
        {
            world.Scheduler.Fail("Promotion: damage is reported, and nothing was lost.");
        }
    }

    /// <summary>Returns what happens at the server instead of the statement.</summary>
    public Action AtStatement(Replica replica, Link link, Request request, Action execute)
    {
        bool commits = request.Text.Contains("COMMIT", StringComparison.Ordinal);
        if (!world.HasFaults || !commits)
        {
            return execute;
        }

        if (world.Scheduler.NowUs >= _dueUs && Random.Chance(0.3))
        {
            _dueUs = long.MaxValue;
            Server server = Random.Pick(world.Servers);
            world.After(Random.Seconds(0, 0.1), () => Kill(server, replica));
        }
        else if (Random.Chance(0.1))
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

    private void Promote(Server server)
    {
        AsynchronousStandby standby = server.Follower!;
        standby.IsConnected = false;
        world.Transcript.Event(server.Host, "fault AsynchronousPromotion");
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
