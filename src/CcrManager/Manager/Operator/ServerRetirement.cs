using Ccr.AtomicActions;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Operator;

/// <summary>Forgets a Server that is lost for good, and ends the transactions that wait for it.</summary>
internal sealed class ServerRetirement(LaneSet lanes, ServerRegistry servers, KnownServers known)
{
    public void Take(Session session, DeclareGone order) => LaneQuery.Ask(
        lanes,
        (_, core) => core.Describe(null, held: false).Count(action => action.Branches.Any(
            one => one.To == LocalBranch.LabelOf(order.Name) && one.State is not ("Ended" or "NoChange"))),
        counts => Retire(session, order, counts.Sum()));

    /// <summary>Tells the lanes, the first of which logs the command and answers it.</summary>
    public static void Declare(LaneSet lanes, Session session, DeclareGone order, int waiting, string more = "")
    {
        string answer = $"{order.Name} is gone. Transactions that waited for it: {waiting}." + more + (waiting == 0
            ? ""
            : " Those that may have committed are recorded as heuristic damage: see 'ccrctl list --held'.");
        lanes.PostAll(new DeclaredGone(
            order.Name, order.IsNode, order.Operator, session.Id, new Accomplished(order.Reference, answer)));
    }

    private void Retire(Session session, DeclareGone order, int waiting)
    {
        if (servers.IsConnected(order.Name))
        {
            session.Refuse(order.Reference, RefusalCode.WrongState, servers.IsDatabase(order.Name)
                ? $"{order.Name} is a database: use 'ccrctl databases remove NAME --gone'."
                : $"{order.Name} is connected, and can still finish its transactions. If it cannot, stop it first.");
        }
        else if (!servers.TryForget(order.Name) && waiting == 0)
        {
            session.Refuse(
                order.Reference, RefusalCode.NoSuchServer,
                $"This node knows no Server {order.Name}, and no transaction here waits for one. Run the command at "
                + "the Server's own node. 'ccrctl list' names those that are waited for.");
        }
        else
        {
            known.Forget(order.Name);
            Declare(lanes, session, order, waiting);
        }
    }
}
