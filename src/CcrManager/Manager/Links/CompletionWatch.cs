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
    private const int QueriesMax = 200_000, QueriesPerMessageMax = 1_000;

    private static readonly TimeSpan QueryLifetime = TimeSpan.FromSeconds(10);

    /// <summary>A query that is repeated within this time has come by another route, and is not forwarded.</summary>
    private static readonly TimeSpan RepeatPause = TimeSpan.FromMilliseconds(400);

    private readonly ConcurrentDictionary<AtomicActionId, Query> _queries = [];
    private readonly Lock _lock = new();
    private int _count;

    public async Task AnswerAsync(Session session, AskCompletion ask)
    {
        List<Query> queried = AddQueries(ask.Actions, null, 0);
        await (queried is [var only] ? only.Answer.Task : Task.WhenAll(queried.Select(one => one.Answer.Task)))
            .WaitAsync(TimeSpan.FromMilliseconds(ask.WaitMs), time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        queried.RemoveAll(one => one.Completion is null);
        session.Send(new Completions(ask.Reference, queried.ConvertAll(one => one.Completion!)));
        foreach (Query one in queried)
        {
            Remove(one.Action);
        }
    }

    /// <summary>
    /// Handles a peer's queries and results. The link's receiver flushes the link afterwards, and wakes the lanes.
    /// </summary>
    public void Take(Link from, CompletionNews news)
    {
        AddQueries(news.Awaited, from, news.Hops + 1);
        foreach (Completion completion in news.Completed)
        {
            if (completion.Action.Owner.Node != routes.Self
                && _queries.TryGetValue(completion.Action, out Query? queried))
            {
                Complete(queried, completion.Kind);
            }
        }
    }

    /// <summary>A transaction is about to leave its lane.</summary>
    public void Ended(AtomicActionId action)
    {
        if (Volatile.Read(ref _count) > 0 && _queries.TryGetValue(action, out Query? query))
        {
            lanes.Of(action).Post(Examining(query, hops: null));
        }
    }

    public void Tick()
    {
        foreach ((AtomicActionId action, Query query) in _queries)
        {
            if (time.GetElapsedTime(query.QueriedAt) > QueryLifetime)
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

    private List<Query> AddQueries(IReadOnlyList<AtomicActionId> actions, Link? from, int hops)
    {
        int count = Math.Min(actions.Count, QueriesPerMessageMax);
        List<Query> queried = new(count);
        for (int i = 0; i < count; i++)
        {
            if (Add(actions[i], from) is { } query)
            {
                queried.Add(query);
            }
        }

        foreach (Query one in queried)
        {
            lanes.Of(one.Action).Enqueue(Examining(one, hops));
        }

        return queried;
    }

    private LaneJob Examining(Query query, int? hops) =>
        new(core => Examine(query, core.ProgressOf(query.Action), hops));

    /// <summary>Adds or renews a query. Returns null if there are too many queries.</summary>
    private Query? Add(AtomicActionId action, Link? from)
    {
        lock (_lock)
        {
            if (!_queries.TryGetValue(action, out Query? query))
            {
                if (_count >= QueriesMax)
                {
                    return null;
                }

                _count++;
                _queries[action] = query = new Query(action) { QueriedAt = time.GetTimestamp() };
            }

            query.QueriedAt = time.GetTimestamp();
            query.IsOwn |= from is null;
            query.Peers = from is null ? query.Peers
                : [from, .. query.Peers.Where(link => link != from && link.Phase == LinkPhase.Up)];
            return query;
        }
    }

    private void Remove(AtomicActionId action)
    {
        lock (_lock)
        {
            _count -= _queries.TryRemove(action, out _) ? 1 : 0;
        }
    }

    /// <summary>
    /// Responds to a query, or forwards it unless <paramref name="hops"/> is null. It runs on the transaction's lane.
    /// </summary>
    private void Examine(Query query, ActionProgress progress, int? hops)
    {
        AtomicActionId action = query.Action;
        if ((query.Completion?.Kind ?? progress.Completion) is { } kind)
        {
            Complete(query, kind);
            return;
        }

        if (action.Owner.Node == routes.Self)
        {
            return;
        }

        bool isLive = progress.Superior is not null;
        query.Superior ??= progress.Superior;
        if (hops < Limits.TreeDepthMax && !query.IsUnreported
            && (query.PassedAt is not { } last || time.GetElapsedTime(last) >= RepeatPause))
        {
            if (!isLive && routes.IsSettled(action))
            {
                Complete(query, CompletionKind.Forgotten);
                return;
            }

            Link[]? next = routes.Towards(action.Owner.Node, query.Superior, query.IsOwn);
            (query.PassedAt, query.IsUnreported) = (time.GetTimestamp(), next is null);
            Array.ForEach(next ?? [], link => Send(link, new CompletionNews([action], hops.Value, [])));
        }

        if (query.IsUnreported && !isLive)
        {
            Complete(query, CompletionKind.Unreported);
        }
    }

    /// <summary>
    /// Completes a query. Peers are notified first, because a program may exit as soon as its commit has returned.
    /// </summary>
    private void Complete(Query query, CompletionKind kind)
    {
        Link[] peers;
        lock (_lock)
        {
            query.Completion ??= new Completion(query.Action, kind);
            (peers, query.Peers) = (query.Peers, []);
        }

        Array.ForEach(peers, link => Send(link, new CompletionNews([], 0, [query.Completion])));
        query.Answer.TrySetResult();
        if (!query.IsOwn)
        {
            Remove(query.Action); // a Client's query is kept, in case its wait has already ended
        }
    }

    private sealed class Query(AtomicActionId action)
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

        public long QueriedAt { get; set; }

        public long? PassedAt { get; set; }
    }
}
