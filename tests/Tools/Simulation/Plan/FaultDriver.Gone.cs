using Ccr.AtomicActions;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Simulation;

/// <content>An operator declares a Server or a node gone, and may forget the damage. The participant returns.</content>
internal sealed partial class FaultDriver
{
    private const long DeclareAfterUs = 400_000, ForgetAfterUs = 600_000, DownUs = 1_200_000, CheckEveryUs = 1_500_000;

    private readonly Prng _losses = new(world.Plan.Seed, 8);
    private bool _isChecking;

    private static ActionStatus[] ActionsOf(SimManager manager) =>
        [.. manager.Lanes.SelectMany(lane => lane.Core.Describe(null, held: false))];

    // The loss waits for the worst moment: a branch is prepared there.
    private void Lose(SimNode node, FaultEvent fault, long untilUs)
    {
        if (_over || world.Clock.NowUs > untilUs)
        {
            return;
        }

        if (Array.Find(node.Present, one => one is { IsDatabase: false, Running: { IsAlive: true } server }
            && server.Undecided.Any()) is not { } place)
        {
            world.Clock.In(_losses.Between(100, 3_000), () => Lose(node, fault, untilUs));
            return;
        }

        bool isNode = fault.Other % 2 == 0;
        SimNode[] waiting = isNode ? [.. world.Nodes.Where(other => other != node)] : [node];
        if (isNode)
        {
            node.KillManager(DownUs);
        }
        else
        {
            place.Running!.Die(machineStops: false);
            world.Clock.In(DownUs, () => place.Node.StartServer(place));
        }

        foreach (SimNode other in waiting)
        {
            world.Clock.In(DeclareAfterUs, () => Declare(other, isNode ? node.Name.Value : place.Name, isNode));
            if (fault.Other % 3 != 0)
            {
                world.Clock.In(ForgetAfterUs, () => Operate(other, FaultKind.ForgetDamage, untilUs: 0));
            }
        }

        if (!_isChecking)
        {
            _isChecking = true;
            world.Clock.In(CheckEveryUs, FollowAdvice);
        }
    }

    // The conditions are those of PeerRetirement and ServerRetirement. The simulated Clients know no unknown outcome.
    private void Declare(SimNode node, string name, bool isNode)
    {
        if (_over || node.LiveManager is not { Sessions.Location: not null } manager)
        {
            return; // a manager that has no session may not have begun to serve
        }

        ActionStatus[] live = ActionsOf(manager);
        if (isNode
            ? manager.Links.To(NodeName.Parse(name), ownOnly: false) is not null
                || live.Any(one => one.Outcome == Outcome.InDoubt && one.Superior?.Value == name)
            : manager.Sessions.IsConnected(name)
                || live.Any(one => one.State.StartsWith("OnePhase", StringComparison.Ordinal)))
        {
            return;
        }

        if (isNode)
        {
            manager.Links.Peers.Retire(NodeName.Parse(name));
            node.SavedPeers = manager.Links.Peers.ToSave;
        }

        world.Transcript.Fault(node.Name.Value, world.Transcript.IsWritten ? $"{name} is declared GONE" : "");
        Array.ForEach(live, one => world.Truth.Of(one.Action).MayHaveHazard = true);
        manager.PostAll(new DeclaredGone(name, isNode, "op", default, new Accomplished(1, "")));
    }

    // This operator repairs nothing, so each branch that waits is to be committed.
    private void FollowAdvice()
    {
        foreach (SimNode node in world.Nodes.Where(one => one.LiveManager is not null))
        {
            SimManager manager = node.LiveManager!;
            foreach (NodeName retired in manager.Links.Peers.Retired)
            {
                manager.Links.Peers.Reset(retired);
                node.SavedPeers = manager.Links.Peers.ToSave;
            }

            foreach (ActionStatus returned in ActionsOf(manager)
                .Where(one => one is { State: WirePhrases.DamagedState, Branches.Count: > 0 }))
            {
                _ = new SimOperator(
                    node, at => new Resolve(at, returned.Action, returned.Branches[0].Branch, Decision.Commit, "op"),
                    _ => { });
            }
        }

        world.Clock.In(CheckEveryUs, FollowAdvice);
    }
}
