using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Operator;

/// <summary>
/// Collects what all nodes have recorded of an action. It queries the action's owner and every node that an event
/// names, until no new node is named or the timeout expires. It also responds to the same query from other nodes.
/// </summary>
internal sealed class TraceHandler(
    NodeName self, TraceStore store, Action<NodeName, LinkMessage> sendToNode, int timeoutMs, TimeProvider time)
{
    private sealed record Query(Session Session, AskTrace Request, long Number)
    {
        public List<TraceEvent> Events { get; } = [];

        public SortedSet<NodeName> Outstanding { get; } = [];

        public SortedSet<NodeName> Failed { get; } = [];

        public HashSet<NodeName> Seen { get; } = [];

        /// <summary>
        /// When the other nodes were queried. The timeout begins then, so this node's own trace is always waited for.
        /// </summary>
        public long? OthersQueriedAt { get; set; }
    }

    private const string ManagerPrefix = WirePhrases.ManagerLabel;

    private readonly TraceReader _reader = new(store, time);
    private readonly Lock _lock = new();
    private readonly Dictionary<long, Query> _queries = [];
    private long _lastNumber;

    /// <summary>
    /// Responds to a peer's query for this node's events. If no response is sent, the peer reports this node as
    /// missing.
    /// </summary>
    public void Answer(ILinkConnection connection, TraceRequest request) => _reader.TryAsk(request.Action, events =>
    {
        if (events is not null)
        {
            connection.Send(new TraceReply(request.Reference, Fitted(request.Action, events)));
            connection.Flush();
        }
    });

    /// <summary>Handles an operator's query for the events of all nodes.</summary>
    public void Ask(Session session, AskTrace request)
    {
        Query query = new(session, request, Interlocked.Increment(ref _lastNumber));
        bool isTaken;
        lock (_lock)
        {
            isTaken = _queries.Count < ManagerLimits.QuestionsMax;
            if (isTaken)
            {
                _queries.Add(query.Number, query);
                query.Seen.Add(self);
                query.Outstanding.Add(self);
            }
        }

        if (!isTaken || !_reader.TryAsk(request.Action, events => Gathered(query, self, events)))
        {
            Remove(query);
            session.Refuse(
                request.Reference, RefusalCode.Limit,
                $"{ManagerLimits.QuestionsMax} traces are being collected, which is the limit: try again.");
        }
    }

    /// <summary>Handles a peer's response.</summary>
    public void Take(NodeName node, TraceReply reply)
    {
        Query? query;
        lock (_lock)
        {
            _queries.TryGetValue(reply.Reference, out query);
        }

        if (query is not null)
        {
            Gathered(query, node, reply.Events);
        }
    }

    /// <summary>
    /// Called periodically. Responds to the queries that have timed out with the events collected so far.
    /// </summary>
    public void Tick()
    {
        List<Query> timedOut;
        lock (_lock)
        {
            timedOut = [.. _queries.Values.Where(one =>
                one.OthersQueriedAt is { } at && time.GetElapsedTime(at).TotalMilliseconds > timeoutMs)];
            timedOut.ForEach(one => _queries.Remove(one.Number));
        }

        timedOut.ForEach(Reply);
    }

    private void Remove(Query query)
    {
        lock (_lock)
        {
            _queries.Remove(query.Number);
        }
    }

    /// <param name="query">The operator's query.</param>
    /// <param name="from">The node that has responded.</param>
    /// <param name="events">The events that the node has recorded, or null if they cannot be read.</param>
    private void Gathered(Query query, NodeName from, IReadOnlyList<TraceEvent>? events)
    {
        List<NodeName> toQuery = [];
        bool isComplete;
        lock (_lock)
        {
            if (!query.Outstanding.Remove(from) || !_queries.ContainsKey(query.Number))
            {
                return;
            }

            if (events is null)
            {
                query.Failed.Add(from);
            }

            query.OthersQueriedAt ??= time.GetTimestamp();
            events ??= [];
            query.Events.AddRange(events.Where(one => one.Action.Equals(query.Request.Action)));
            foreach (NodeName node in NodesOf(query.Request.Action, events))
            {
                if (query.Seen.Count < ManagerLimits.QuestionsMax && query.Seen.Add(node))
                {
                    query.Outstanding.Add(node);
                    toQuery.Add(node);
                }
            }

            isComplete = query.Outstanding.Count == 0 && _queries.Remove(query.Number);
        }

        foreach (NodeName node in toQuery)
        {
            sendToNode(node, new TraceRequest(query.Number, query.Request.Action));
        }

        if (isComplete)
        {
            Reply(query);
        }
    }

    private static IEnumerable<NodeName> NodesOf(AtomicActionId action, IReadOnlyList<TraceEvent> events)
    {
        if (!action.Owner.Node.IsNone)
        {
            yield return action.Owner.Node;
        }

        foreach (string party in events.SelectMany(one => new[] { one.From, one.To }).Distinct())
        {
            if (party.StartsWith(ManagerPrefix, StringComparison.Ordinal)
                && NodeName.TryParse(party[ManagerPrefix.Length..], out NodeName node))
            {
                yield return node;
            }
        }
    }

    /// <summary>
    /// Cuts the events to the one frame that a peer gets. If they do not fit, a last event reports how many are left
    /// out.
    /// </summary>
    private IReadOnlyList<TraceEvent> Fitted(AtomicActionId action, IReadOnlyList<TraceEvent> events)
    {
        int fitting = Math.Min(FrameBudget.Count(events), ManagerLimits.TraceEventsPerReplyMax);
        if (fitting == events.Count)
        {
            return events;
        }

        string label = ManagerPrefix + self.Value;
        string what = $"{events.Count - fitting} events more: see the trace at {self}";
        return [.. events.Take(fitting), new TraceEvent(action, events[fitting].TimeUs, self, label, label, what)];
    }

    private void Reply(Query query)
    {
        TraceEvent[] events;
        NodeName[] missing;
        lock (_lock)
        {
            events = [.. query.Events.OrderBy(one => one.TimeUs)];
            missing = [.. query.Outstanding.Union(query.Failed)];
        }

        query.Session.Lists.Give(
            query.Session, query.Request.Reference, events,
            (reference, part, more) => new Trace(reference, part, missing) { More = more });
    }
}
