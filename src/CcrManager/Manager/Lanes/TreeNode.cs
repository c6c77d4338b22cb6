using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Lanes;

/// <summary>The neighbors of one node in a transaction's tree. A manager can be several nodes of one tree.</summary>
/// <param name="Client">The session that has begun the transaction. Null except at the root.</param>
/// <param name="Superior">The branch towards the root. Null at the root.</param>
/// <param name="Servers">The unfinished branches of Servers, and the prepared ones that Servers have enlisted.</param>
/// <param name="Subordinates">The unfinished branches at other managers.</param>
internal sealed record TreeNode(
    SessionId? Client, (NodeName Node, BranchId Branch)? Superior, List<(SessionId Session, BranchId Branch)> Servers,
    List<(NodeName Node, BranchId Branch)> Subordinates)
{
    /// <summary>The names of all its Servers and databases at this manager.</summary>
    public IReadOnlyList<string> ServerNames { get; private init; } = [];

    /// <summary>The link that carries the branch towards the root. Null if that branch has no association.</summary>
    public LinkId? SuperiorLink { get; private init; }

    /// <summary>Reads a transaction's nodes from a lane. Call it on the lane's thread.</summary>
    public static TreeNode[] AllOf(Lane lane, AtomicActionId action) => [.. lane.Actions.Of(action).Select(Of)];

    private static TreeNode Of(Coordinator action)
    {
        SessionId? client = action.Up is null ? action.Clients.Opener : null;

        // A service forgets its own branch with its vote, while its prepared database branches keep their locks.
        IEnumerable<LocalBranch> ofServers = action.Branches.Locals.Where(one => one.At is not null
            && one.At.Session != client && (one.IsEnlisted ? one.State == LocalState.Ready : !one.Settled));
        return new TreeNode(
            client, action.Up is { } up ? (up.Node, up.Id) : null,
            [.. ofServers.Select(one => (one.At!.Session, one.Id))],
            [.. action.Branches.Remotes.Where(one => !one.Settled).Select(one => (one.Node, one.Id))])
        {
            ServerNames = [.. action.Branches.Locals.Select(one => one.Server)],
            SuperiorLink = action.Up?.Link,
        };
    }
}
