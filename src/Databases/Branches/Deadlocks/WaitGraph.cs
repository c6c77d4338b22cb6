namespace Ccr.Resources.Xa;

/// <summary>
/// The wait-for graph over all databases. A session waits for the holders of its lock. An idle session waits for its
/// transaction, and a transaction waits for its waiting session. So a cycle within one server contains no transaction,
/// and is left to that server.
/// </summary>
internal sealed class WaitGraph
{
    private readonly HashSet<(object From, object To)> _edges = [];
    private readonly Dictionary<WaitingTransaction, bool> _victims = [];
    private ILookup<object, object>? _next;

    /// <param name="database">Distinguishes the sessions of different databases.</param>
    /// <param name="name">The database's name.</param>
    /// <param name="waits">The lock waits that the database's server has reported.</param>
    /// <param name="owners">What this process and the others know of these sessions.</param>
    public void Add(object database, string name, IEnumerable<LockWait> waits, IEnumerable<SessionOwner> owners)
    {
        foreach (LockWait wait in waits)
        {
            Session waiter = new(database, name, wait.Waiter, IsWaiting: true);
            _edges.Add((waiter, new Session(database, name, wait.Holder, IsWaiting: false)));
            _edges.Add((waiter with { IsWaiting = false }, waiter));
        }

        foreach (SessionOwner owner in owners)
        {
            object session = new Session(database, name, owner.Session, owner.IsWaiting);
            object transaction = owner.Transaction;
            _edges.Add(owner.IsWaiting ? (transaction, session) : (session, transaction));
        }
    }

    /// <summary>
    /// The waits that an earlier reading has shown too. They all existed at one moment between the two, although each
    /// database was read at another time.
    /// </summary>
    public WaitGraph ConfirmedBy(WaitGraph earlier)
    {
        WaitGraph both = new();
        both._edges.UnionWith(_edges.Where(earlier._edges.Contains));
        return both;
    }

    public bool IsInCycle(WaitingTransaction transaction) => FindCycle(transaction, static _ => true) is not null;

    /// <summary>A cycle whose victim is this transaction, or null. Each member is listed with where it waits.</summary>
    public List<(string Transaction, string Database)>? CycleWithVictim(WaitingTransaction victim) =>
        victim.IsCommitting ? null : FindCycle(victim, other => other.Survives(victim) && !IsVictim(other));

    /// <summary>
    /// True if a transaction is already the victim of a cycle. Its rollback ends all cycles through it, so those need
    /// no second victim.
    /// </summary>
    private bool IsVictim(WaitingTransaction transaction) => _victims.TryGetValue(transaction, out bool known)
        ? known
        : _victims[transaction] = CycleWithVictim(transaction) is not null;

    private List<(string, string)>? FindCycle(WaitingTransaction start, Func<WaitingTransaction, bool> mayPass)
    {
        _next ??= _edges.ToLookup(edge => edge.From, edge => edge.To);
        Dictionary<object, object> reachedFrom = [];
        Queue<object> queue = new([start]);
        while (!reachedFrom.ContainsKey(start) && queue.TryDequeue(out object? node))
        {
            foreach (object next in _next[node])
            {
                if (reachedFrom.TryAdd(next, node) && (next is not WaitingTransaction other || mayPass(other)))
                {
                    queue.Enqueue(next);
                }
            }
        }

        if (!reachedFrom.TryGetValue(start, out object? last))
        {
            return null;
        }

        List<(string, string)> cycle = [];
        for (; !last.Equals(start); last = reachedFrom[last])
        {
            if (reachedFrom[last] is WaitingTransaction member)
            {
                cycle.Insert(0, (member.Name, ((Session)last).Name));
            }
        }

        return cycle;
    }

    /// <summary>A session is two nodes, so that its transaction can both wait for it and hold its locks.</summary>
    private sealed record Session(object Database, string Name, string Id, bool IsWaiting);
}
