using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions;

/// <summary>An operator says that a Server or a node is lost for good (every lane is told; SEM-4).</summary>
/// <param name="Name">The Server of this node, or the other node.</param>
/// <param name="IsNode">True for a node.</param>
/// <param name="Operator">Who says so.</param>
/// <param name="Session">The operator's session.</param>
/// <param name="Answer">The first lane sends it, after it has logged the command.</param>
internal sealed record DeclaredGone(
    string Name, bool IsNode, string Operator, SessionId Session, Accomplished Answer) : Input
{
    internal string Subject => IsNode ? $"Node {Name}" : $"Server {Name}";
}

/// <summary>
/// Ends the wait for a participant that is gone. A branch that may have changed something there becomes a hazard.
/// </summary>
internal static class GoneParticipants
{
    internal static void Declare(Lane lane, DeclaredGone gone)
    {
        string text = $"{gone.Operator} has declared it gone.";
        foreach (Coordinator coordinator in lane.Actions.All.ToArray())
        {
            if (gone.IsNode)
            {
                GiveUpNode(coordinator, gone.Name, text);
                continue;
            }

            foreach (LocalBranch branch in coordinator.Branches.Locals.Where(b => b.Server == gone.Name).ToArray())
            {
                branch.Gone(text);
            }
        }

        if (lane.Index == 0)
        {
            long noted = lane.Append(
                new OperatorNote(lane.UtcUs, gone.Operator, $"{gone.Subject} is gone"), forced: true);
            lane.Emit(new SendToSession(gone.Session, gone.Answer, noted));
        }
    }

    private static void GiveUpNode(Coordinator coordinator, string node, string text)
    {
        foreach (RemoteBranch branch in coordinator.Branches.Remotes.Where(b => b.Node.Value == node).ToArray())
        {
            branch.Gone(text);
        }

        if (coordinator.Up?.Node.Value == node)
        {
            coordinator.SuperiorGone(text);
        }
    }
}
