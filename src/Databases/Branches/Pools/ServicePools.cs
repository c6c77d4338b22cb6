using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Finds cycles through pools and calls to services, and ends each with a connection outside a pool (ADR 0029). Chains
/// pass a pool only while it gets no connection back, and all its holders wait.
/// </summary>
internal sealed class ServicePools
{
    private Dictionary<PoolQueue, ChainedWait> _stalled = [];

    /// <summary>Lets a transaction with a connection elsewhere use reserves. The caller has the lock.</summary>
    public static void PromoteIfHolding(TransactionPart part)
    {
        if (part.HoldsElsewhere)
        {
            part.Transaction.Tickets.ForEach(ticket => ticket.Pool.Promote(ticket));
        }
    }

    /// <summary>Adds the waits for connections to the chains of the running round.</summary>
    /// <param name="parts">The transactions that wait, or of which something was reported.</param>
    /// <param name="partOf">Finds or adds the part of a transaction.</param>
    /// <param name="hasWaits">See <see cref="ServiceDeadlocks.HasWaits"/>.</param>
    public void Advance(
        IReadOnlyDictionary<OpenTransaction, TransactionPart> parts, Func<OpenTransaction, TransactionPart> partOf,
        bool hasWaits)
    {
        Dictionary<PoolQueue, ChainedWait> stalled = [];
        lock (OpenTransaction.Lock)
        {
            IEnumerable<IGrouping<PoolQueue, (OpenTransaction Waiter, PoolTicket Ticket)>> queues =
                from waiter in OpenTransaction.All
                where waiter.Deadlock is null && (hasWaits || waiter.HasOtherParts)
                from ticket in waiter.Tickets.Concat(waiter.InnerTickets)
                where ticket.IsWaiting && (waiter.HasOtherParts || ticket.HoldsOthers)
                group (waiter, ticket) by ticket.Pool;
            foreach (IGrouping<PoolQueue, (OpenTransaction Waiter, PoolTicket Ticket)> queue in queues)
            {
                PoolQueue pool = queue.Key;
                if (pool.IsStalled)
                {
                    ChainedWait wait = _stalled.GetValueOrDefault(pool) ?? new(Random.Shared.NextInt64(), isPool: true);
                    wait.Observe(ChainsOfHolders(pool, parts));
                    if (wait.Cycle is null || !TryEnd(wait.Cycle, queue))
                    {
                        stalled[pool] = wait;
                    }
                }

                foreach ((OpenTransaction waiter, PoolTicket ticket) in queue)
                {
                    if (stalled.TryGetValue(pool, out ChainedWait? wait))
                    {
                        TransactionPart part = partOf(waiter);
                        part.Next.AddRange(wait.ChainsOf(part.Name, pool.Driver.Database));
                    }

                    if (waiter.IsOfService && pool.IsKeptFromReserve(ticket))
                    {
                        partOf(waiter).Asks = true;
                    }
                }
            }
        }

        _stalled = stalled;
    }

    /// <summary>
    /// Returns the chains of the pool's holders. Empty if a holder does not wait, because that holder will return its
    /// connection.
    /// </summary>
    private static IEnumerable<WaitChain> ChainsOfHolders(
        PoolQueue pool, IReadOnlyDictionary<OpenTransaction, TransactionPart> parts)
    {
        TransactionPart?[] holders =
            [.. pool.Admitted.Where(one => !one.IsWaiting).Select(one => parts.GetValueOrDefault(one.Transaction))];
        return Array.TrueForAll(holders, one => one is { Waits: true })
            ? holders.SelectMany(one => one!.Offer(except: null))
            : [];
    }

    /// <summary>
    /// Admits the transaction at the origin of a cycle. Returns false if that transaction no longer waits.
    /// </summary>
    private static bool TryEnd(WaitChain cycle, IEnumerable<(OpenTransaction Waiter, PoolTicket Ticket)> queue)
    {
        string origin = cycle.Steps[0].Transaction;
        if (queue.FirstOrDefault(one => ChainedWait.Clip(one.Waiter.Name) == origin).Ticket is not { } chosen)
        {
            return false;
        }

        chosen.Pool.KeepReserveAcrossServices();
        chosen.Pool.Promote(chosen); // the reserve of an earlier deadlock may be free
        if (chosen.IsWaiting && chosen.Pool.Driver.CanBypass)
        {
            chosen.Pool.Bypass(chosen);
        }

        return true;
    }
}
