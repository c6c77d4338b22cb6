using System.Buffers;
using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Servers;

namespace Ccr.ApplicationSimulation.World;

internal enum Fault
{
    Kill,
    KillAfterStatement,
    Freeze,
    Stop,
    Partition,
    ServerHang,
    ServerCrash,
    SessionKill,
    LostRequest,
    LostReply,
    LateRequest,
    Conflict,
}

/// <summary>Injects faults at statements, mostly at those that prepare, decide or commit.</summary>
internal sealed class Faults(Deployment world)
{
    private static readonly SearchValues<string> Critical = SearchValues.Create(
        [
            "PREPARE ", "PREPARED", "XA COMMIT", "; COMMIT", "(action, committed", "INTO ccr_outcomes", "ccr_log",
            "INTO ccr.log", "INTO effects", "SELECT committed", "outbox_calls VALUES", "outbox_jobs (application, id",
        ],
        StringComparison.Ordinal);

    private readonly Traps _traps = new(world);

    private Random Random => world.Random;

    /// <summary>The longest faults outlast the deletion of old decisions.</summary>
    private long Duration => Random.Seconds(0.5, world.Plan.Scenario == Scenario.OldDecisions ? 45 : 15);

    /// <summary>Returns what happens at the server instead of the statement.</summary>
    public Action AtStatement(Replica replica, Link link, Request request, Action execute)
    {
        if (world.Promotions is { } promotions)
        {
            return promotions.AtStatement(link, request, execute);
        }

        if (world.Failovers is { } failovers)
        {
            return failovers.AtStatement(replica, link, request, execute);
        }

        if (world.Leaving is not null)
        {
            return execute;
        }

        if (world.CallTraps?.AtStatement(replica, link, request, execute) is { } aimed)
        {
            world.Transcript.Event(replica.Name, $"trap {world.Plan.Services!.Trap}");
            return aimed;
        }

        if (_traps.AtStatement(replica, link, request, execute) is { } trapped)
        {
            world.Transcript.Count($"trap {world.Plan.Trap}");
            return trapped;
        }

        bool isCritical = request.Text.AsSpan().ContainsAny(Critical) || request.Text == "COMMIT";
        if (!world.HasFaults || replica.IsStaging || !Random.Chance(world.Plan.StatementFaults / (isCritical ? 1 : 40)))
        {
            return execute;
        }

        if (link.Server.HasStandby && isCritical && Random.Chance(0.4))
        {
            StallStandby(link.Server);
            return execute;
        }

        Fault fault = Random.Pick(world.Plan.Faults);
        world.Transcript.Event(replica.Name, $"fault {fault}", link.Server.Host);
        return Inject(fault, replica, link, request, execute);
    }

    public void Crash(Server server, long forUs)
    {
        if (!server.IsDown)
        {
            server.Crash();
            world.After(forUs, server.Start);
        }
    }

    /// <summary>
    /// Ccr ends a process's sessions for three seconds, so none of its statements may arrive later. A restore can lose
    /// the slot that says whose sessions have to be ended.
    /// </summary>
    private bool IsForGood(Replica replica, double probability) => Random.Chance(probability)
        && world.Plan is { HasGeneric: false, Scenario: not Scenario.Restore } && !replica.Network.HasLateMessages;

    private Action Inject(Fault fault, Replica replica, Link link, Request request, Action execute)
    {
        Action breakLink = () => world.Scheduler.Post(replica.Process, 100, () => link.Break());
        switch (fault)
        {
            case Fault.Kill:
                replica.Kill(isMachineLost: IsForGood(replica, 0.3));
                break;
            case Fault.KillAfterStatement:
                replica.Network.Delay(link, Random.Chance(0.3) ? Duration : 0);
                world.After(0, () => replica.Kill(isMachineLost: IsForGood(replica, 0.3)));
                break;
            case Fault.Freeze:
                replica.Network.Delay(link, Random.Chance(0.5) ? Duration : 0);
                world.Freeze(replica, IsForGood(replica, 0.4) ? null : Duration);
                break;
            case Fault.Stop:
                replica.Stop();
                break;
            case Fault.Partition when Random.Chance(0.5):
                return (() => replica.Network.CutOff(link.Server, Duration)) + execute; // only the reply is late
            case Fault.Partition:
                replica.Network.CutOff(link.Server, Duration);
                break;
            case Fault.ServerHang:
                world.Hang(link.Server, Duration);
                break;
            case Fault.ServerCrash:
                return Around(execute, () => Crash(link.Server, Duration));
            case Fault.SessionKill:
                return Around(execute, () => link.Session?.Terminate());
            case Fault.LostRequest:
                return breakLink;
            case Fault.LostReply:
                request.Answered = breakLink;
                break;
            case Fault.LateRequest:
                replica.Network.Delay(link, Duration);
                breakLink();
                break;
            default:
                request.MeetsConflict = request.Text.Contains("effects", StringComparison.Ordinal)
                    || request.Text.Contains("PREPARE TRANSACTION", StringComparison.Ordinal);
                break;
        }

        return execute;

        // The fault comes before the statement, or between its effect and its reply.
        Action Around(Action statement, Action happens)
        {
            bool isBefore = Random.Chance(0.4);
            request.Answered = happens;
            return isBefore ? happens : statement;
        }
    }

    /// <summary>Commits wait. Some become visible without the standby, which then catches up or takes over.</summary>
    private void StallStandby(Server server)
    {
        if (server.IsStandbyStalled)
        {
            return;
        }

        world.Transcript.Event(server.Host, "fault StandbyStall");
        server.StallStandby();
        world.After(Random.Seconds(0.01, 1), Random.Chance(0.3)
            ? () => Crash(server, Random.Seconds(0.1, 1))
            : () => server.Sessions.FindAll(one => one.WaitsForStandby).ForEach(one => one.Terminate()));
        world.After(Random.Seconds(1.5, 25), Random.Chance(0.3) ? server.ResumeStandby : () =>
        {
            world.ChangesHistory(server, "failover");
            server.FailOver();
        });
    }
}
