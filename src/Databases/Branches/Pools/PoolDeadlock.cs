namespace Ccr.Resources.Xa;

/// <summary>
/// Finds pools in which no connection will be returned, because every holder waits for another such pool. One waiting
/// transaction then gets a connection outside its pool. The caller holds <see cref="OpenTransaction.Lock"/>.
/// </summary>
internal sealed class PoolDeadlock
{
    private readonly Dictionary<PoolQueue, bool> _isStuck = [];
    private readonly bool _countsLocks;
    private PoolTicket? _oldest;

    private PoolDeadlock(bool countsLocks) => _countsLocks = countsLocks;

    /// <summary>Ends the deadlock that this ticket waits in, if there is one.</summary>
    public static void Resolve(PoolTicket ticket)
    {
        if (!ticket.IsWaiting || !ticket.HoldsOthers)
        {
            return;
        }

        // The holders may also wait for a row that the ticket's transaction has locked.
        PoolDeadlock search = new(countsLocks: ticket.Transaction.BlocksOthers);
        if (search.IsStuck(ticket.Pool))
        {
            foreach (PoolQueue pool in search._isStuck.Where(one => one.Value).Select(one => one.Key))
            {
                pool.KeepReserve();
            }

            if ((search._countsLocks ? ticket : search._oldest) is { Pool.Driver.CanBypass: true } chosen)
            {
                chosen.Pool.Bypass(chosen);
            }
        }
    }

    private bool IsStuck(PoolQueue pool)
    {
        if (!_isStuck.TryAdd(pool, true))
        {
            return _isStuck[pool];
        }

        IEnumerable<PoolTicket> holders = pool.Admitted.Where(ticket => !ticket.IsWaiting);
        return _isStuck[pool] = holders.Any() && holders.All(holder => IsStuck(holder.Transaction));
    }

    private bool IsStuck(OpenTransaction holder)
    {
        foreach (PoolTicket ticket in holder.Tickets.Concat(holder.InnerTickets))
        {
            if (ticket.IsWaiting && IsStuck(ticket.Pool))
            {
                _oldest = ticket.Pool.Driver.IsWriteLock || _oldest?.Transaction.Began <= ticket.Transaction.Began
                    ? _oldest
                    : ticket;
                return true;
            }
        }

        return _countsLocks && holder.WaitsForLock;
    }
}
