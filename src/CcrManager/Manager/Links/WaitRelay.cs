using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <summary>
/// Passes reports of waits along a transaction's tree (ADR 0029). A report from below goes to the root's Client. A
/// report from that Client goes to all Servers. Nothing is stored, because senders repeat their reports.
/// </summary>
internal sealed class WaitRelay(LinkTable links, SessionTable sessions)
{
    /// <summary>The job for the transaction's lane that passes on a session's report.</summary>
    public LaneJob From(Session session, WaitNotice notice) => Job(notice.Action, notice.Report, node =>
        notice.Branch is { } branch
            ? node.Servers.Contains((session.Id, branch)) ? Direction.Up : Direction.None
            : node.Client == session.Id ? Direction.Down : Direction.None);

    /// <summary>The job for the transaction's lane that passes on a peer's report.</summary>
    public LaneJob From(NodeName peer, WaitNews news) => Job(news.Action, news.Report, node =>
        node.Superior?.Equals((peer, news.Branch)) == true ? Direction.Down
        : node.Subordinates.Contains((peer, news.Branch)) ? Direction.Up
        : Direction.None);

    private LaneJob Job(AtomicActionId action, WaitReport report, Func<TreeNode, Direction> directionAt) => new(core =>
    {
        foreach (TreeNode node in report.IsWithinLimits ? core.TreeOf(action) : [])
        {
            switch (directionAt(node))
            {
                case Direction.Up when node.Superior is var (superior, branch):
                    // A report on another link could arrive after the branch's confirmation of a rollback.
                    Send(node.SuperiorLink is { } id ? links.Find(id) : To(superior), new(action, branch, report));
                    return;
                case Direction.Up when node.Client is { } client:
                    Send(client, new WaitNotice(action, Branch: null, report));
                    return;
                case Direction.Down:
                    node.Servers.ForEach(one => Send(one.Session, new WaitNotice(action, one.Branch, report)));
                    node.Subordinates.ForEach(one => Send(To(one.Node), new WaitNews(action, one.Branch, report)));
                    return;
            }
        }
    });

    private void Send(SessionId id, WaitNotice notice)
    {
        if (sessions.Find(id) is { ReportsWaits: true } session)
        {
            session.Send(notice);
        }
    }

    private Link? To(NodeName node) => links.To(node, ownOnly: false);

    private static void Send(Link? link, WaitNews news)
    {
        if (link is { ReportsWaits: true, Connection: { } connection })
        {
            connection.Send(news);
            connection.Flush();
        }
    }

    private enum Direction
    {
        /// <summary>The sender is no neighbor of this node of the tree.</summary>
        None,
        Up,
        Down,
    }
}
