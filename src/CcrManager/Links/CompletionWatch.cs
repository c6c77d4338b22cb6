using System.Collections.Concurrent;
using Ccr.AtomicActions;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <summary>
/// Notifies Clients and peers when a transaction has ended at its root. The commit protocol does not report that to
/// subordinates (ADR 0034). Nothing is stored: a query expires, and whoever still waits repeats it.
/// </summary>
internal sealed class CompletionWatch(LaneSet lanes, CompletionRoutes routes, TimeProvider time)
{
    private const int QuestionsMax = 200_000, AskedAtOnceMax = 1_000;

    private static readonly TimeSpan Lasts = TimeSpan.FromSeconds(10);

    /// <summary>A query that is repeated within this time has come by another route, and is not forwarded.</summary>
    private static readonly TimeSpan RepeatPause = TimeSpan.FromMilliseconds(400);

    private readonly ConcurrentDictionary<AtomicActionId, Question> _questions = [];
    private readonly Lock _lock = new();
    private int _count;

    public async Task AnswerAsync(Session session, AskCompletion ask)
    {
        Question[] asked = Ask(ask.Actions, null, 0);
        await Task.WhenAll(asked.Select(one => one.Answer.Task))
            .WaitAsync(TimeSpan.FromMilliseconds(ask.WaitMs), time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Completion[] items = [.. asked.Select(one => one.Completion).OfType<Completion>()];
        session.Send(new Completions(ask.Reference, items));
        Array.ForEach(items, one => Remove(one.Action));
    }

    /// <summary>
    /// Handles a peer's queries and results. The link's receiver flushes the link afterwards, and wakes the lanes.
    /// </summary>
    public void Take(Link from, CompletionNews news)
    {
        Ask(news.Awaited, from, news.Hops + 1);
        foreach (Completion completion in news.Completed)
        {
            if (completion.Action.Owner.Node != routes.Self
                && _questions.TryGetValue(completion.Action, out Question? asked))
            {
                Complete(asked, completion.Kind);
            }
        }
    }

    /// <summary>A transaction is about to leave its lane.</summary>
    public void Ended(AtomicActionId action)
    {
        if (Volatile.Read(ref _count) > 0 && _questions.TryGetValue(action, out Question? question))
        {
            lanes.Of(action).Post(new LaneJob(core => Examine(question, core.ProgressOf(action), hops: null)));
        }
    }

    public void Tick()
    {
        foreach ((AtomicActionId action, Question question) in _questions)
        {
            if (time.GetElapsedTime(question.AskedAt) > Lasts)
            {
                Remove(action);
            }
        }
    }

    private static void Send(Link link, CompletionNews news)
    {
        link.Connection!.Send(news);
        link.Connection.Flush();
    }

    private Question[] Ask(IEnumerable<AtomicActionId> actions, Link? from, int hops)
    {
        Question[] asked = [.. actions.Take(AskedAtOnceMax).Select(action => Add(action, from)).OfType<Question>()];
        foreach (Question one in asked)
        {
            lanes.Of(one.Action).Enqueue(new LaneJob(core => Examine(one, core.ProgressOf(one.Action), hops)));
        }

        return asked;
    }

    /// <summary>Adds or renews a query. Returns null if there are too many queries.</summary>
    private Question? Add(AtomicActionId action, Link? from)
    {
        lock (_lock)
        {
            if (!_questions.TryGetValue(action, out Question? question))
            {
                if (_count >= QuestionsMax)
                {
                    return null;
                }

                _count++;
                _questions[action] = question = new Question(action) { AskedAt = time.GetTimestamp() };
            }

            question.AskedAt = time.GetTimestamp();
            question.IsOwn |= from is null;
            question.Peers = from is null ? question.Peers
                : [from, .. question.Peers.Where(link => link != from && link.Phase == LinkPhase.Up)];
            return question;
        }
    }

    private void Remove(AtomicActionId action)
    {
        lock (_lock)
        {
            _count -= _questions.TryRemove(action, out _) ? 1 : 0;
        }
    }

    /// <summary>
    /// Responds to a query, or forwards it unless <paramref name="hops"/> is null. It runs on the transaction's lane.
    /// </summary>
    private void Examine(Question question, ActionProgress progress, int? hops)
    {
        AtomicActionId action = question.Action;
        if ((question.Completion?.Kind ?? progress.Completion) is { } kind)
        {
            Complete(question, kind);
            return;
        }

        if (action.Owner.Node == routes.Self)
        {
            return;
        }

        bool isLive = progress.Superior is not null;
        question.Superior ??= progress.Superior;
        if (hops < Limits.TreeDepthMax && !question.IsUnreported
            && (question.PassedAt is not { } last || time.GetElapsedTime(last) >= RepeatPause))
        {
            if (!isLive && routes.IsSettled(action))
            {
                Complete(question, CompletionKind.Forgotten);
                return;
            }

            Link[]? next = routes.Towards(action.Owner.Node, question.Superior, question.IsOwn);
            (question.PassedAt, question.IsUnreported) = (time.GetTimestamp(), next is null);
            Array.ForEach(next ?? [], link => Send(link, new CompletionNews([action], hops.Value, [])));
        }

        if (question.IsUnreported && !isLive)
        {
            Complete(question, CompletionKind.Unreported);
        }
    }

    /// <summary>
    /// Completes a query. Peers are notified first, because a program may exit as soon as its commit has returned.
    /// </summary>
    private void Complete(Question question, CompletionKind kind)
    {
        Link[] peers;
        lock (_lock)
        {
            question.Completion ??= new Completion(question.Action, kind);
            (peers, question.Peers) = (question.Peers, []);
        }

        Array.ForEach(peers, link => Send(link, new CompletionNews([], 0, [question.Completion])));
        question.Answer.TrySetResult();
        if (!question.IsOwn)
        {
            Remove(question.Action); // a Client's query is kept, in case its wait has already ended
        }
    }

    private sealed class Question(AtomicActionId action)
    {
        public AtomicActionId Action => action;

        /// <summary>
        /// Completes with the result. The continuation only sends the response, so it runs on the completing thread.
        /// </summary>
        public TaskCompletionSource Answer { get; } = new();

        public Completion? Completion { get; set; }

        /// <summary>The peers that wait for the result.</summary>
        public Link[] Peers { get; set; } = [];

        /// <summary>True if a Client of this manager has sent the query.</summary>
        public bool IsOwn { get; set; }

        /// <summary>True if the root's result cannot arrive, so the end of this node's branch has to suffice.</summary>
        public bool IsUnreported { get; set; }

        public NodeName? Superior { get; set; }

        public long AskedAt { get; set; }

        public long? PassedAt { get; set; }
    }
}
