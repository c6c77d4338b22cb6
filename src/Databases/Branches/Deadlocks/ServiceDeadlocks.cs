using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// The steps of a round that find cycles through calls to services (SEM-12, ADR 0029). Chains of waits travel from a
/// transaction's waiting part to its other parts, and from there to the transactions that wait for those.
/// </summary>
internal sealed class ServiceDeadlocks
{
    /// <summary>How long a service waits for the root's response.</summary>
    private static readonly TimeSpan RootTimeout = TimeSpan.FromMilliseconds(200);

    private readonly Dictionary<OpenTransaction, TransactionPart> _parts = [];
    private readonly ServicePools _pools = new();
    private readonly Dictionary<XaDatabase, List<(WatchedSession Session, string Id)>> _awaited = [];
    private HashSet<(long Wait, int Lap)> _laps = [];

    public bool IsIdle => _parts.Count == 0;

    /// <summary>True if a transaction that spans services waits, here or in another process.</summary>
    public bool HasWaits { get; private set; }

    /// <summary>The roots of victims, and their waiting parts. The managers roll the other parts back.</summary>
    public IEnumerable<(OpenTransaction Transaction, Refusal Why, bool IsFoundHere)> NewVictims =>
        from part in _parts.Values
        where part.Transaction.Deadlock is null && (part.HasProposed || !part.Transaction.IsOfService)
        let error = WaitChannel.Find(part.Transaction.Owner)?.Victim
        where error is not null
        select (part.Transaction, new Refusal(RefusalCode.Deadlock, error), part.HasProposed);

    /// <summary>
    /// Makes a transaction the victim of a cycle within one application. A service notifies the root first. The
    /// service's error response could otherwise overtake the reason, and the caller would not retry.
    /// </summary>
    public static async Task<bool> TryMakeVictimAsync(OpenTransaction victim, Refusal why)
    {
        if (victim.IsOfService)
        {
            await WaitChannel.Of(victim.Owner).ProposeAsync(why.Text).WaitAsync(RootTimeout)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return victim.TryMakeVictim(why);
    }

    /// <summary>Processes the reports that have arrived. A round does this before it reads the servers.</summary>
    public void Receive()
    {
        lock (OpenTransaction.Lock)
        {
            foreach (OpenTransaction open in OpenTransaction.All)
            {
                if (open.HasOtherParts && WaitChannel.Find(open.Owner) is { HasReceived: true })
                {
                    PartOf(open);
                }
            }

            foreach (TransactionPart part in _parts.Values)
            {
                part.Receive(Environment.TickCount64);
                part.Holds = part.Transaction.Tickets.Exists(one => one.State != TicketState.Queued);
                ServicePools.PromoteIfHolding(part);
            }
        }

        HasWaits = _parts.Values.Any(part => part.Waits && part.Transaction.HasOtherParts);
    }

    /// <summary>True if a cycle across services may pass through the locks of this transaction.</summary>
    /// <param name="sessions">The transaction and its sessions.</param>
    /// <param name="slowSinceMs">A wait that began at or before this time is slow.</param>
    public bool IsSuspect(IGrouping<OpenTransaction, WatchedSession> sessions, long slowSinceMs) =>
        ((HasWaits || sessions.Key.HasOtherParts) && sessions.Any(one => IsSlow(one, slowSinceMs)))
        || (_parts.TryGetValue(sessions.Key, out TransactionPart? part) && part.WaitsElsewhereSinceMs is { } sinceMs
            && (sinceMs <= slowSinceMs || part.Remote.Any(chain => !chain.IsOfPool)));

    /// <summary>True if a part of this transaction waits in another process.</summary>
    public bool WaitsElsewhere(OpenTransaction transaction) =>
        _parts.GetValueOrDefault(transaction)?.WaitsElsewhereSinceMs is not null;

    /// <summary>Extends each chain by one step. Returns true if a cycle of locks is being confirmed.</summary>
    public bool Advance(
        ILookup<OpenTransaction, WatchedSession> open, Dictionary<XaDatabase, LockReading> readings, long slowSinceMs)
    {
        _awaited.Clear();
        foreach (TransactionPart part in _parts.Values)
        {
            (part.Asks, part.Proposal) = (false, null);
        }

        foreach (IGrouping<XaDatabase, WatchedSession> sessions in open.SelectMany(all => all)
            .GroupBy(one => one.Database))
        {
            AdvanceLocks(sessions, readings.GetValueOrDefault(sessions.Key), slowSinceMs);
        }

        _pools.Advance(_parts, PartOf, HasWaits);
        foreach (TransactionPart part in _parts.Values)
        {
            part.EndRound();
        }

        HashSet<(long, int)> earlier = _laps;
        _laps = [.. _parts.Values.SelectMany(part => part.Own.Concat(part.Remote)).Where(chain => chain.Lap > 0)
            .Select(chain => (chain.Steps[0].Wait, chain.Lap))];
        return !_laps.IsSubsetOf(earlier);
    }

    /// <summary>Sends the reports, and forgets the parts that no longer matter.</summary>
    public void Send()
    {
        foreach ((OpenTransaction transaction, TransactionPart part) in _parts)
        {
            part.Send(Environment.TickCount64);
            if (part.IsIdle)
            {
                _parts.Remove(transaction);
            }
        }
    }

    /// <summary>The chains for the sessions that wait in this database for a session of this process.</summary>
    public IEnumerable<SessionChain> OffersIn(XaDatabase database) =>
        from held in _awaited.GetValueOrDefault(database) ?? []
        where held.Session.Transaction.Deadlock is null && _parts.ContainsKey(held.Session.Transaction)
        from chain in ChainedWait.Select(_parts[held.Session.Transaction].Offer(except: held.Session.Wait))
        select new SessionChain(held.Id, chain);

    private static bool IsSlow(WatchedSession session, long slowSinceMs) =>
        session.Statement != 0 && session.SinceMs <= slowSinceMs;

    private void AdvanceLocks(IGrouping<XaDatabase, WatchedSession> sessions, LockReading? reading, long slowSinceMs)
    {
        List<LockWait> waits = reading?.Waits ?? [];
        ILookup<string, string> holders = ByBackend(waits.Select(wait => wait.Holder));
        ILookup<string, string> waiters = ByBackend(waits.Select(wait => wait.Waiter));

        // A branch that was open before and after the reading has had its backend throughout.
        _awaited[sessions.Key] = waits.Count == 0 ? [] :
        [
            .. from session in sessions
               where session.Branch.IsVisible
               from id in session.Branch.LockOwners.SelectMany(backend => holders[backend])
               select (session, id),
        ];
        ILookup<string, WaitChain> ofHolders =
            SessionChain.ByWaiter([.. OffersIn(sessions.Key), .. reading?.Chains ?? []], waits);
        foreach (WatchedSession session in sessions)
        {
            string? id = waits.Count > 0 && session.IsStillRunning && session.Transaction.Deadlock is null
                && (session.Wait is not null || IsSlow(session, slowSinceMs))
                    ? waiters[session.Branch.LockOwners[0]].FirstOrDefault()
                    : null;
            if (id is null || !(HasWaits || session.Transaction.HasOtherParts || ofHolders.Contains(id)))
            {
                session.Wait = null;
                continue;
            }

            ChainedWait wait = session.Wait ??= new ChainedWait(Random.Shared.NextInt64(), isPool: false);
            TransactionPart part = PartOf(session.Transaction);
            wait.Observe(ofHolders[id]);
            part.Next.AddRange(wait.ChainsOf(part.Name, session.Transaction.PlaceIn(sessions.Key.Name)));
            part.Proposal ??= wait.Cycle is { } cycle ? ChainedWait.Describe(cycle) : null;
        }

        static ILookup<string, string> ByBackend(IEnumerable<string> ids) =>
            ids.Distinct().ToLookup(id => id.Split(':')[0]);
    }

    private TransactionPart PartOf(OpenTransaction transaction) =>
        _parts.TryGetValue(transaction, out TransactionPart? part) ? part : _parts[transaction] = new(transaction);
}
