using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Core.Protocol.Messages.Link;

namespace Ccr.Core.AtomicActions.Peers;

/// <summary>The answer to a <see cref="CallRequest"/> that the lane has sent to a node's application.</summary>
internal sealed record CallAnswered(CallQuestion Question, CallAnswer Answer) : Input
{
    internal void Deliver(Lane lane)
    {
        foreach (Coordinator coordinator in lane.Actions.Of(Question.Call!.Action).ToArray())
        {
            coordinator.Up?.Answered(Question, Answer);
            foreach (RemoteBranch branch in coordinator.Branches.Remotes.ToArray())
            {
                branch.Answered(Question, Answer);
            }
        }
    }
}
