using System.Collections.Concurrent;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Operator;
using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Health;

/// <summary>
/// Collects the reports of all other nodes for 'ccrctl check --all', and answers the same request of a peer. A node
/// that gives no report is a failed check.
/// </summary>
internal sealed class HealthSurvey(
    LinkTable links, LinkDialer dialer, PeerHealth peers, IMembership? cluster, TimeProvider time)
{
    /// <summary>Shorter than the time for which ccrctl waits.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(8);

    private readonly ConcurrentDictionary<(long Reference, Link Link), TaskCompletionSource<NodeHealth>> _asked = [];
    private long _lastReference;
    private int _answering;

    /// <summary>Set before the first link. Null for a log that was taken over.</summary>
    public HealthMonitor? Health { get; set; }

    /// <summary>The worst problems come first, so a report that is cut to one frame keeps its level.</summary>
    public static NodeHealth Fitted(NodeHealth report, long reference)
    {
        const int Half = ManagerLimits.ReplyOctetsMax / 2;
        return new NodeHealth(
            reference, report.Node, [.. report.Problems.Take(FrameBudget.Count(report.Problems, Half))],
            [.. report.Readings.Take(FrameBudget.Count(report.Readings, Half))]);
    }

    /// <summary>Handles an operator's request. The response has the problems of this node and of all others.</summary>
    public async Task ReportAsync(Session session, AskHealth request)
    {
        using Deadline deadline = new(s_timeout, time);
        Task<NodeHealth> own = OwnAsync();
        (IReadOnlyList<NodeName> members, NodeHealth[] failed) = ([], []);
        try
        {
            members = cluster is null ? [] : await Task.Run(cluster.Members).WaitAsync(s_timeout / 2, time)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            failed = [Failed(links.Self.Node, $"The members of the cluster are unknown. {e.Message}")];
        }

        NodeHealth[] others = await Task.WhenAll(
            peers.Expected().Union(members.Where(one => !SlotNames.IsShared(one))).Where(one => one != links.Self.Node)
                .Order().Select(node => AskAsync(node, deadline.Token))).ConfigureAwait(false);
        NodeHealth all = HealthFindings.Merge([await own.ConfigureAwait(false), .. failed, .. others]);
        session.Send(Fitted(all, request.Reference));
    }

    /// <summary>Handles a peer's request. Above the limit, the peer gets no response, and reports that.</summary>
    public async Task AnswerAsync(ILinkConnection connection, HealthRequest request)
    {
        if (Interlocked.Increment(ref _answering) <= ManagerLimits.QuestionsMax)
        {
            NodeHealth report = await OwnAsync().ConfigureAwait(false);
            connection.Send(new HealthReply(Fitted(report, request.Reference)));
            connection.Flush();
        }

        Interlocked.Decrement(ref _answering);
    }

    public void Take(Link link, HealthReply reply) =>
        _asked.GetValueOrDefault((reply.Report.Reference, link))?.TrySetResult(reply.Report);

    private static NodeHealth Failed(NodeName node, string cause) =>
        new(0, node.Value, [ProblemTable.CheckFailed.Of("", cause, "") with { Node = node.Value }], []);

    private Task<NodeHealth> OwnAsync() => Health?.RefreshAsync(CancellationToken.None) ?? Task.FromResult(
        Failed(links.Self.Node, $"The node {links.Self.Node} is down, and another process has taken its log over."));

    private async Task<NodeHealth> AskAsync(NodeName node, CancellationToken deadline)
    {
        try
        {
            string? why = links.To(node, ownOnly: false) is not null ? null
                : await dialer.ConnectAsync(node, "").WaitAsync(deadline).ConfigureAwait(false);
            return links.To(node, ownOnly: false) switch
            {
                null => Failed(node, $"The node {node} cannot be reached, so it was not checked. {why}".TrimEnd()),
                { ReportsOpen: false } old => Failed(
                    node,
                    $"The node {node} runs {old.PeerRelease ?? "a release"}, which does not support --all. Run "
                    + "'ccrctl check' on its machine."),
                var link => await AskAsync(link, deadline).ConfigureAwait(false) with { Node = node.Value },
            };
        }
        catch (OperationCanceledException)
        {
            return Failed(node, $"The node {node} has not answered within {s_timeout.TotalSeconds} s.");
        }
    }

    private async Task<NodeHealth> AskAsync(Link link, CancellationToken deadline)
    {
        (long Reference, Link Link) key = (Interlocked.Increment(ref _lastReference), link);
        TaskCompletionSource<NodeHealth> answer = _asked[key] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            link.Connection!.Send(new HealthRequest(key.Reference));
            link.Connection.Flush();
            return await answer.Task.WaitAsync(deadline).ConfigureAwait(false);
        }
        finally
        {
            _asked.TryRemove(key, out _);
        }
    }
}
