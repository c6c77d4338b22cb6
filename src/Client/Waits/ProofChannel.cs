using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client.Waits;

/// <summary>Takes a note, whose answer goes back on the same channel. It must not block.</summary>
internal delegate void ProofHandler(ProofChannel channel, long question, ProofNote note);

/// <summary>
/// The way to the other parts of a transaction. The root's notes reach all Servers, and a Server's reach the root.
/// </summary>
/// <param name="Session">The session of this part.</param>
/// <param name="Action">The transaction.</param>
/// <param name="Branch">The Server's branch, or null at the root.</param>
internal sealed record ProofChannel(ManagerSession Session, AtomicActionId Action, BranchId? Branch)
{
    /// <summary>Null if the transaction has no other part.</summary>
    public static ProofChannel? Of(AtomicAction? root, BranchContext? branch) =>
        branch?.Session is { } own ? new(own, branch.Action, branch.Branch)
        : root is { AtManager.Session: { } session, AtServers.Places.Count: > 0 } ? new(session, root.Id, null)
        : null;

    public void Send(long question, ProofNote note)
    {
        if (!Session.IsLost)
        {
            Session.Send(new WaitNotice(Action, Branch, new WaitReport(question, []) { Proofs = note }));
            Session.Flush();
        }
    }
}
