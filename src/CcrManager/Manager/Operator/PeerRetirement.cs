using Ccr.CcrManager.Health;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Operator;

/// <summary>Forgets a peer that will not come back, unless a transaction here still needs its decision.</summary>
internal sealed class PeerRetirement(LaneSet lanes, LinkTable links, LocationHandler location, ILogger logger)
{
    public void Take(Session session, RetirePeer order) => Take(session, order, unconfirmed => session.Send(
        new Accomplished(
            order.Reference,
            $"{links.Self.Node} has retired {order.Node}. Repeat this on each other node." + (unconfirmed == 0
                ? ""
                : $" Transactions that it has not confirmed stay in the list: {unconfirmed}. To end them, run "
                    + $"'ccrctl peer gone {order.Node}'."))));

    /// <summary>Retires the node, and also ends the transactions that wait for it.</summary>
    public void Take(Session session, DeclareGone order) => Take(
        session, new RetirePeer(order.Reference, NodeName.Parse(order.Name), order.Operator),
        waiting => ServerRetirement.Declare(lanes, session, order, waiting, " Repeat this on each other node."));

    private void Take(Session session, RetirePeer order, Action<int> retired)
    {
        long linksMade = links.LinksMadeWith(order.Node);
        bool wasLinked = links.To(order.Node, ownOnly: false) is not null;
        LaneQuery.Ask(lanes, (_, core) => core.Describe(null, held: false), answers =>
        {
            ActionStatus[] live = [.. answers.SelectMany(one => one)];
            if (Objection(order.Node, wasLinked || links.LinksMadeWith(order.Node) != linksMade, live) is { } why)
            {
                session.Refuse(order.Reference, RefusalCode.WrongState, why);
                return;
            }

            if (TryRetire(session, order))
            {
                retired(live.Count(one => one.State != WirePhrases.DamagedState
                    && (one.Superior == order.Node || TransactionHealth.HasBranchAt(one, order.Node))));
            }
        });
    }

    private string? Objection(NodeName node, bool isLinked, ActionStatus[] live) =>
        SlotNames.IsShared(node) && links.Book.Find(node) is { Identity.Start: null }
            ? $"{node} is a replica's slot. The next replica uses it again, so it needs no retirement."
        : isLinked ? $"{node} is connected. Drain it and stop it first."
        : links.Book.Find(node) is null && !links.Book.Retired.Contains(node)
            ? $"{links.Self.Node} has never met a node {node}. If it is in the setting Peers, remove it there."
        : Array.Find(live, one => one.Outcome == Outcome.InDoubt && one.Superior == node) is { } inDoubt
            ? $"{inDoubt.Action} is in doubt, and waits for the decision of {node}. Start that node once more, or "
                + "resolve each such transaction manually: see 'ccrctl list --held'."
        : null;

    private bool TryRetire(Session session, RetirePeer order)
    {
        try
        {
            links.Book.Retire(order.Node);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            session.Refuse(
                order.Reference, RefusalCode.RetryLater,
                $"The retirement of {order.Node} could not be saved, so repeat it: {e.Message}");
            return false;
        }

        links.Close(order.Node, $"{order.Node} is retired.");
        location.Session?.Send(new Peers(links.Book.Known));
        NoticeLog.PeerRetired(logger, order.Node.Value, order.Operator);
        return true;
    }
}
