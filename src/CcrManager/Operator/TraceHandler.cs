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
    private sealed record Question(Session Session, AskTrace Asked, long Number)
    {
        public List<TraceEvent> Events { get; } = [];

        public SortedSet<NodeName> Outstanding { get; } = [];

        public SortedSet<NodeName> Failed { get; } = [];

        public HashSet<NodeName> Seen { get; } = [];

        /// <summary>
        /// When the other nodes were queried. The timeout begins then, so this node's own trace is always waited for.
        /// </summary>
        public long? OthersAskedAt { get; set; }
    }

    private const string ManagerPrefix = WirePhrases.ManagerLabel;

    private readonly TraceReader _reader = new(store, time);
    private readonly Lock _lock = new();
    private readonly Dictionary<long, Question> _questions = [];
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
    public void Ask(Session session, AskTrace asked)
    {
        Question question = new(session, asked, Interlocked.Increment(ref _lastNumber));
        bool isTaken;
        lock (_lock)
        {
            isTaken = _questions.Count < ManagerLimits.QuestionsMax;
            if (isTaken)
            {
                _questions.Add(question.Number, question);
                question.Seen.Add(self);
                question.Outstanding.Add(self);
            }
        }

        if (!isTaken || !_reader.TryAsk(asked.Action, events => Gathered(question, self, events)))
        {
            Remove(question);
            session.Refuse(
                asked.Reference, RefusalCode.Limit,
                $"{ManagerLimits.QuestionsMax} traces are being collected, which is the limit: try again.");
        }
    }

    /// <summary>Handles a peer's response.</summary>
    public void Take(NodeName node, TraceReply reply)
    {
        Question? question;
        lock (_lock)
        {
            _questions.TryGetValue(reply.Reference, out question);
        }

        if (question is not null)
        {
            Gathered(question, node, reply.Events);
        }
    }

    /// <summary>
    /// Called periodically. Responds to the queries that have timed out with the events collected so far.
    /// </summary>
    public void Tick()
    {
        List<Question> late;
        lock (_lock)
        {
            late = [.. _questions.Values.Where(one =>
                one.OthersAskedAt is { } at && time.GetElapsedTime(at).TotalMilliseconds > timeoutMs)];
            late.ForEach(one => _questions.Remove(one.Number));
        }

        late.ForEach(Reply);
    }

    private void Remove(Question question)
    {
        lock (_lock)
        {
            _questions.Remove(question.Number);
        }
    }

    /// <param name="question">The operator's query.</param>
    /// <param name="from">The node that has responded.</param>
    /// <param name="events">The events that the node has recorded, or null if they cannot be read.</param>
    private void Gathered(Question question, NodeName from, IReadOnlyList<TraceEvent>? events)
    {
        List<NodeName> ask = [];
        bool whole;
        lock (_lock)
        {
            if (!question.Outstanding.Remove(from) || !_questions.ContainsKey(question.Number))
            {
                return;
            }

            if (events is null)
            {
                question.Failed.Add(from);
            }

            question.OthersAskedAt ??= time.GetTimestamp();
            events ??= [];
            question.Events.AddRange(events.Where(one => one.Action.Equals(question.Asked.Action)));
            foreach (NodeName node in NodesOf(question.Asked.Action, events))
            {
                if (question.Seen.Count < ManagerLimits.QuestionsMax && question.Seen.Add(node))
                {
                    question.Outstanding.Add(node);
                    ask.Add(node);
                }
            }

            whole = question.Outstanding.Count == 0 && _questions.Remove(question.Number);
        }

        foreach (NodeName node in ask)
        {
            sendToNode(node, new TraceRequest(question.Number, question.Asked.Action));
        }

        if (whole)
        {
            Reply(question);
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

    private void Reply(Question question)
    {
        TraceEvent[] events;
        NodeName[] missing;
        lock (_lock)
        {
            events = [.. question.Events.OrderBy(one => one.TimeUs)];
            missing = [.. question.Outstanding.Union(question.Failed)];
        }

        question.Session.Lists.Give(
            question.Session, question.Asked.Reference, events,
            (reference, part, more) => new Trace(reference, part, missing) { More = more });
    }
}
