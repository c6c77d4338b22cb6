using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Operator;

/// <summary>
/// Gathers what all nodes recorded of an action: asks the owner and every node that some event names, until nobody
/// new is named or the time is over. Answers the same question of other nodes.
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

        /// <summary>When the other nodes were asked; what is recorded here is waited for.</summary>
        public long? OthersAskedAt { get; set; }
    }

    private const string ManagerPrefix = WirePhrases.ManagerLabel;

    private readonly TraceReader _reader = new(store, time);
    private readonly Lock _lock = new();
    private readonly Dictionary<long, Question> _questions = [];
    private long _lastNumber;

    /// <summary>A peer asks what this node recorded; one that gets no answer says that it has none.</summary>
    public void Answer(ILinkConnection connection, TraceRequest request) => _reader.TryAsk(request.Action, events =>
    {
        if (events is not null)
        {
            connection.Send(new TraceReply(request.Reference, Fitted(request.Action, events)));
            connection.Flush();
        }
    });

    /// <summary>An operator asks what all recorded.</summary>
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

    /// <summary>A peer's answer.</summary>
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

    /// <summary>Every so often: answers the questions whose time is over with what there is.</summary>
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

    /// <param name="question">What was asked.</param>
    /// <param name="from">Who answers.</param>
    /// <param name="events">What it recorded; null: it cannot be read.</param>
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

    /// <summary>A peer gets one frame: where that is too small, the last event says what is left out.</summary>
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
