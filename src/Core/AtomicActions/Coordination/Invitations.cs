using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// Lets Servers take part in an action: those of this node are begun, others are looked for, and their nodes get a
/// branch each. Who asked is answered once, when each Server has begun or has been refused.
/// </summary>
/// <param name="lane">The lane.</param>
/// <param name="coordinator">Whose action it is.</param>
/// <param name="path">The nodes above this one, the root first.</param>
internal sealed class Invitations(Lane lane, Coordinator coordinator, IReadOnlyList<NodeName> path)
{
    private readonly List<OpenRequest> _requests = [];
    private readonly List<RemoteBranch> _notBegun = [];
    private Dictionary<string, NodeName>? _placedAt;

    /// <summary>A Server was asked for, and whoever asked is not answered yet.</summary>
    internal bool AreOpen => _requests.Exists(r => !r.Answered);

    /// <summary>Ancestors and this node, the root first: for C-BEGIN to those below (SEM-11).</summary>
    internal IReadOnlyList<NodeName> PathBelow => [.. path, lane.Self.Node];

    private Branches Branches => coordinator.Branches;

    /// <summary>Asks these Servers to take part; all of them are answered at one time.</summary>
    internal void Invite(IReadOnlyList<string> servers, Action<IReadOnlyList<ServerPlace>> answer)
    {
        var request = new OpenRequest(places =>
        {
            if (!AreOpen)
            {
                _requests.Clear();
                lane.Deadlines.Clear(coordinator, DeadlineKind.Begin);
            }

            answer(places);
            coordinator.Begun(places);
        });
        _requests.Add(request);
        lane.Deadlines.Set(coordinator, DeadlineKind.Begin, lane.Options.BeginTimeoutMs);
        foreach (string server in servers)
        {
            Place(request.Add(server));
        }

        BeginNew();
        request.Start();
    }

    /// <summary>The action is over: what has not begun is refused.</summary>
    internal void Abandon(Refusal why)
    {
        foreach (OpenRequest request in _requests.ToArray())
        {
            request.Abandon(lane.Self.Node, why);
        }
    }

    /// <summary>A Server that keeps the others waiting.</summary>
    internal string Slowest() =>
        _requests.SelectMany(r => r.Waiting).FirstOrDefault() is { } server ? $"Server {server}" : "A Server";

    private void Place(Placement placement)
    {
        if (Branches.Count >= Limits.BranchesPerActionMax)
        {
            Refuse(placement, RefusalCode.Limit, $"A transaction can have at most {Limits.BranchesPerActionMax} "
                + "branches here.");
        }
        else if (lane.Servers.Find(placement.Server) is { } local)
        {
            PlaceHere(placement, local);
        }
        else if (_placedAt?.TryGetValue(placement.Server, out NodeName node) == true)
        {
            Located(placement, node, null); // the same replica, even if others have come or gone since
        }
        else
        {
            LookUp(placement, fresh: false);
        }
    }

    private void LookUp(Placement placement, bool fresh, NodeName failed = default)
    {
        placement.AskedAfresh |= fresh;
        lane.Locator.Find(placement.Server, fresh, coordinator.RootChoosesReplicas, (node, refusal) =>
        {
            if (refusal is null && lane.Locator.ReplicasOf(placement.Server) is { } replicas)
            {
                ChooseReplica(placement, replicas, failed);
            }
            else
            {
                Located(placement, node, refusal);
                BeginNew();
            }
        });
    }

    private void ChooseReplica(Placement placement, ReplicasChanged replicas, NodeName failed)
    {
        // A call back into a service is rejected as a cycle. At another replica it could deadlock.
        if (path.FirstOrDefault(replicas.Nodes.Contains) is { IsNone: false } ancestor)
        {
            Located(placement, ancestor, null);
            return;
        }

        // Below a root of an earlier release, callers agree only if they all pick among all replicas.
        IReadOnlyList<NodeName> candidates =
            coordinator.RootChoosesReplicas && replicas.Routed.Count > 0 ? replicas.Routed : replicas.Nodes;
        NodeName proposed = ReplicaChoice.Of(coordinator.Action, candidates, failed);
        coordinator.Replicas.Propose(placement.Server, proposed, failed, (node, address) =>
        {
            Located(placement, node, null, address);
            BeginNew();
        });
    }

    private void Located(Placement placement, NodeName node, Refusal? refusal, string address = "")
    {
        if (coordinator.Phase != ActionPhase.Active)
        {
            Refuse(placement, RefusalCode.WrongState, $"{coordinator.Action} is {coordinator.Phase}.");
        }
        else if (refusal is not null || node.IsNone)
        {
            placement.Resolve(Refused(placement, refusal ?? new Refusal(
                RefusalCode.NoSuchServer, $"No Server named {placement.Server} is known.")));
        }
        else if (node == lane.Self.Node)
        {
            PlaceHereAfterLookUp(placement);
        }
        else if (path.Contains(node))
        {
            Refuse(placement, RefusalCode.Cycle,
                $"{placement.Server} is on {node}, which is an ancestor of {lane.Self.Node} in {coordinator.Action}. "
                + $"A call cannot come back to its caller: move this one out of {lane.Self.Node}, into {node}.");
        }
        else if (path.Count + 2 > Limits.TreeDepthMax)
        {
            Refuse(placement, RefusalCode.TooDeep, $"A transaction tree can be at most {Limits.TreeDepthMax} nodes "
                + "deep.");
        }
        else
        {
            PlaceAt(placement, node, address);
        }
    }

    private void PlaceHereAfterLookUp(Placement placement)
    {
        if (lane.Servers.Find(placement.Server) is { } local)
        {
            PlaceHere(placement, local);
        }
        else if (!placement.AskedAfresh)
        {
            LookUp(placement, fresh: true);
        }
        else
        {
            // It comes back by itself when its manager or it was restarted: a passing reason (SEM-12).
            Refuse(placement, RefusalCode.ServerLost,
                $"{placement.Server} is registered on {lane.Self.Node} but not connected to its manager: retry.");
        }
    }

    private void PlaceHere(Placement placement, LocalServer local)
    {
        if (local.IsDatabase)
        {
            Refuse(placement, RefusalCode.NotPermitted,
                $"{placement.Server} is a database: its branches are enlisted by the program that connects to it.");
            return;
        }

        LocalBranch? there = Branches.FindUnended(placement.Server);
        if (there is { State: LocalState.Active, At: { } at })
        {
            placement.Resolve(new ServerPlace(
                placement.Server, lane.Self.Node, new BegunAt(there.Id, at.Incarnation, at.Addresses), null));
        }
        else if (there is { State: LocalState.Beginning })
        {
            there.Join(placement);
        }
        else if (there is not null)
        {
            Refuse(placement, RefusalCode.WrongState, $"The branch at {placement.Server} has voted or ended.");
        }
        else if (lane.Owed.Objection(local) is { } objection)
        {
            Refuse(placement, objection.Code, objection.Text);
        }
        else
        {
            var branch = new LocalBranch(
                lane, coordinator, placement.Server, lane.Actions.NextBranch(coordinator.Action));
            Branches.Add(branch);
            branch.Begin(local, placement);
        }
    }

    private void PlaceAt(Placement placement, NodeName node, string address)
    {
        // A place from memory may be out of date: the Server has moved, and is looked for once more (SEM-7).
        placement.Retry = why =>
        {
            bool moved = why.Code is RefusalCode.NoSuchServer or RefusalCode.ServerLost or RefusalCode.NodeUnreachable
                && !placement.AskedAfresh && coordinator.Phase == ActionPhase.Active;
            if (moved)
            {
                LookUp(placement, fresh: true, failed: node);
            }

            return moved;
        };
        (_placedAt ??= new Dictionary<string, NodeName>(StringComparer.Ordinal))[placement.Server] = node;
        RemoteBranch? branch = Branches.FindExtensible(node);
        if (branch is null)
        {
            branch = new RemoteBranch(
                lane, coordinator, node, lane.Actions.NextBranch(coordinator.Action), address: address);
            Branches.Add(branch);
            _notBegun.Add(branch);
        }

        branch.Add(placement);
    }

    /// <summary>C-BEGIN goes when all Servers of a request are known, so that one carries several.</summary>
    private void BeginNew()
    {
        RemoteBranch[] fresh = [.. _notBegun];
        _notBegun.Clear();
        foreach (RemoteBranch branch in fresh)
        {
            branch.Begin();
        }
    }

    private ServerPlace Refused(Placement placement, Refusal why) => new(placement.Server, lane.Self.Node, null, why);

    private void Refuse(Placement placement, RefusalCode code, string text)
    {
        placement.Retry = null;
        placement.Resolve(Refused(placement, new Refusal(code, text)));
    }
}
