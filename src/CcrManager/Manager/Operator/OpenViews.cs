using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Operator;

/// <summary>
/// Answers questions about open transactions with this node's view, or passes an operator's question to one peer. It
/// reads the lanes and the Servers for each question, so a transaction costs it nothing.
/// </summary>
internal sealed class OpenViews(
    LaneSet lanes, SessionTable sessions, LinkTable links, ServerLocks locks, TimeProvider time)
{
    /// <summary>So many names of Servers, and of nodes, fit into a frame beside the locks.</summary>
    private const int NamesMax = 2_000;

    private const int ProgramCharactersMax = 100;

    /// <summary>Longer than the peer waits for its Servers.</summary>
    private static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(3);

    private int _questions;

    private NodeName Self => links.Self.Node;

    public async Task AnswerAsync(Session session, AskOpen ask)
    {
        OpenView view = await ViewAsync(ask.Node ?? Self, ask.Actions).ConfigureAwait(false);
        session.Send(new OpenReport(ask.Reference, view));
    }

    public async Task AnswerAsync(ILinkConnection connection, OpenRequest request)
    {
        OpenView view = await ViewAsync(Self, request.Actions).ConfigureAwait(false);
        connection.Send(new OpenReply(request.Reference, view));
        connection.Flush();
    }

    private static OpenView Missing(NodeName node, string why) =>
        new([], [], [$"The programs, Servers and locks at {node} are unknown: {why}."]);

    private async Task<OpenView> ViewAsync(NodeName node, IReadOnlyList<AtomicActionId> asked)
    {
        AtomicActionId[] actions = [.. asked.Take(OpenView.ActionsMax).Distinct()];
        try
        {
            return Interlocked.Increment(ref _questions) > ManagerLimits.QuestionsMax
                ? Missing(node, $"{Self} is answering {ManagerLimits.QuestionsMax} questions, which is the limit")
                : await (node == Self ? OwnViewAsync(actions) : PeerViewAsync(node, actions)).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _questions);
        }
    }

    private async Task<OpenView> PeerViewAsync(NodeName node, AtomicActionId[] actions)
    {
        if (links.Osi.IsPartner(node))
        {
            return Missing(node, "it is a standard partner");
        }

        if (links.To(node, ownOnly: false) is not { Connection: { } connection } link)
        {
            return Missing(node, $"it is not connected to {Self}");
        }

        if (!link.ReportsOpen)
        {
            return Missing(node, "it does not support this query");
        }

        return await link.Views.AskAsync(Send, PeerTimeout, time).ConfigureAwait(false)
            ?? Missing(node, "it does not answer");

        void Send(long reference)
        {
            connection.Send(new OpenRequest(reference, actions));
            connection.Flush();
        }
    }

    private async Task<OpenView> OwnViewAsync(AtomicActionId[] actions)
    {
        (AtomicActionId Action, TreeNode[] Nodes)[][] found = await LaneQuery.AskAsync(
            lanes,
            (lane, core) => actions.Where(action => lanes.Of(action) == lane)
                .Select(action => (action, Nodes: core.TreeOf(action))).Where(one => one.Nodes.Length > 0).ToArray())
            .ConfigureAwait(false);
        (AtomicActionId Action, TreeNode[] Nodes)[] open = [.. found.SelectMany(one => one)];
        HashSet<string> servers = [.. open.SelectMany(one => one.Nodes).SelectMany(node => node.ServerNames)];
        OpenView view = await locks.AskAsync(actions, servers.Contains).ConfigureAwait(false);
        return view with { Parts = [.. open.Select(one => PartOf(one.Action, one.Nodes, NamesMax / open.Length))] };
    }

    private OpenPart PartOf(AtomicActionId action, TreeNode[] nodes, int namesMax)
    {
        string[] servers = [.. nodes.SelectMany(node => node.ServerNames).Distinct()];
        IEnumerable<NodeName> neighbors = nodes.Select(node => node.Superior?.Node).OfType<NodeName>()
            .Concat(nodes.SelectMany(node => node.Subordinates.Select(below => below.Node)));
        Session? client = nodes.Select(node => node.Client is { } id ? sessions.Find(id) : null)
            .FirstOrDefault(one => one is not null);
        ProgramStatus? program = client is null ? null : new(
            RecentRollbacks.Clipped(client.Program, ProgramCharactersMax), client.Connection.PeerProcessId ?? 0,
            client.User ?? "");
        return new OpenPart(
            action, [.. servers.Take(namesMax)], Math.Max(0, servers.Length - namesMax),
            [.. neighbors.Distinct().Take(namesMax)], program);
    }
}
