using Ccr.ApplicationSimulation.Servers;
using static Ccr.ApplicationSimulation.World.Deployment;

namespace Ccr.ApplicationSimulation.World;

/// <summary>
/// Promotes asynchronous standbys during commits, until one may have lost something. Some have hung or were
/// disconnected before. Processes and promoted servers restart at any point of that.
/// </summary>
internal sealed class LeavingStandbys(Deployment world)
{
    private Server? _withoutStandby;

    public LossCheck Check { get; } = new(world);

    /// <summary>A promoted server lacks its whole store. The partners of its service then refuse the new log.</summary>
    public bool HasLostStore { get; private set; }

    private Random Random => world.Random;

    /// <summary>Gives a new server its standby. One of them may be missing from the start.</summary>
    public void Create(Server server)
    {
        Follow(server);
        if (_withoutStandby is null && Random.Chance(0.1))
        {
            (_withoutStandby, server.Follower!.IsConnected) = (server, false);
            Check.Leaves(server);
        }
    }

    public async Task RunAsync()
    {
        await PauseAsync(Random.Seconds(2, 4));
        for (int left = Random.Next(1, 5); left > 0 && !Check.MayHaveLost; left--)
        {
            Server server = _withoutStandby ?? Random.Pick(world.Servers);
            if (server == _withoutStandby || Random.Chance(left == 1 ? 0.85 : 0.2))
            {
                await LeaveAsync(server);
            }

            await AwaitCommitAsync();
            bool isWell = server.Follower is { IsConnected: true, Hangs: false };
            await PromoteAsync(server, isClean: isWell && Random.Chance(0.6));
            await PauseAsync(Random.Seconds(0, 3));
        }

        // A tenant's database is compared when it is used.
        Restart(0.2);
        await AwaitReplicasAsync();
        await PauseAsync(Random.Seconds(3, 4));
    }

    /// <summary>When all is reported, neither a restart nor a clean switchover may bring another report.</summary>
    public async Task CheckSilenceAsync()
    {
        if (!world.NeedsOperator && Random.Chance(0.25))
        {
            Check.Close();
            await PromoteAsync(Random.Pick(world.Servers), isClean: true);
            Restart(1);
            await AwaitReplicasAsync();
            await PauseAsync(LossCheck.ReportUs);
        }
    }

    private void Follow(Server server)
    {
        server.Follower = new(server, TimeSpan.FromMicroseconds(Random.Seconds(0.005, 0.3)))
        {
            HasSlot = Random.Chance(0.6),
        };
        server.HasIdleSlot = Random.Chance(0.15);
    }

    private async Task LeaveAsync(Server server)
    {
        AsynchronousStandby standby = server.Follower!;
        if (server != _withoutStandby)
        {
            await AwaitCommitAsync();
            (standby.Hangs, standby.IsConnected) = Random.Chance(0.35) ? (true, true) : (false, false);
            Check.Leaves(server);
        }

        _withoutStandby = null;
        world.Transcript.Event(
            server.Host, "fault StandbyLeaves", standby.Hangs ? "hangs" : standby.HasSlot ? "with a slot" : "no slot");
        await PauseAsync(Random.Seconds(0, 4));
        Restart(0.3);
        await PauseAsync(Random.Seconds(1, 7));
        if (Random.Chance(0.25))
        {
            world.Transcript.Event(server.Host, "standby returns");
            (standby.Hangs, standby.IsConnected) = (false, true);
            standby.Ship();
            await PauseAsync(Random.Seconds(0, 3));
        }
    }

    /// <param name="server">Its primary stops.</param>
    /// <param name="isClean">True if the standby gets the whole log first.</param>
    private async Task PromoteAsync(Server server, bool isClean)
    {
        Storage promoted = isClean ? server.Storage.Copy() : server.Follower!.Received;
        world.Transcript.Event(server.Host, isClean ? "fault Switchover" : "fault AsynchronousPromotion");
        Check.Promotes(server, promoted);
        HasLostStore |= !promoted.Tables.ContainsKey("ccr.slots") && server.Storage.Tables.ContainsKey("ccr.slots");
        server.Follower!.IsConnected = false;
        server.Crash();
        await PauseAsync(Random.Pick([0, 0, Random.Seconds(0, 0.05)]));
        Restart(0.4);
        await PauseAsync(Random.Seconds(0.5, 2));
        world.ChangesHistory(server, "failover");
        server.FailOver(promoted);
        if (Random.Chance(0.4))
        {
            // No process has connected yet. Afterwards the server no longer shows where its timeline has begun.
            world.Transcript.Event(server.Host, "fault RestartAfterPromotion");
            Check.HasHiddenTimeline = true;
            server.Storage.Position += Random.Pick([0, 1_000]);
            Random.Pick<Action>([server.Crash, server.Restart, () => server.FailOver()])();
            server.Start();
        }

        Follow(server);
    }

    /// <summary>Kills or stops all replicas, or some. The supervisor replaces them.</summary>
    private void Restart(double probability)
    {
        bool isAll = probability == 1 || Random.Chance(0.6);
        foreach (Replica replica in Random.Chance(probability) ? world.Replicas : [])
        {
            if (isAll || Random.Chance(0.5))
            {
                bool kills = probability == 1 || Random.Chance(0.8);
                world.Transcript.Event(replica.Name, $"fault {(kills ? Fault.Kill : Fault.Stop)}");
                (kills ? () => replica.Kill(isMachineLost: false) : (Action)replica.Stop)();
            }
        }
    }

    private async Task AwaitCommitAsync()
    {
        for (int left = 400; left > 0 && world.Servers.TrueForAll(one => one.Storage.Prepared is []); left--)
        {
            await PauseAsync(5_000);
        }

        await PauseAsync(Random.Seconds(0, Random.Pick([0.01, 0.1, 0.6])));
    }

    private async Task AwaitReplicasAsync()
    {
        for (int left = 100; left > 0 && !world.Plan.Applications.TrueForAll(Runs); left--)
        {
            await PauseAsync(100_000);
        }

        bool Runs(ApplicationPlan one) =>
            world.ReplicasOf(one).Exists(replica => replica is { HasStarted: true, IsStopping: false });
    }
}
