using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>A transaction waits for a database's only write lock, which another one of this process holds.</summary>
internal sealed record WriteLockWait(PoolTicket Waiter, PoolTicket Holder)
{
    /// <summary>
    /// The waits of transactions that also have other sessions. The caller holds <see cref="OpenTransaction.Lock"/>.
    /// </summary>
    public static WriteLockWait[] All() =>
    [
        .. from transaction in OpenTransaction.All
           from ticket in transaction.Tickets
           where ticket is { State: TicketState.Queued, Pool.Driver.IsWriteLock: true, HoldsOthers: true }
           from holder in ticket.Pool.Admitted
           select new WriteLockWait(ticket, holder),
    ];

    /// <summary>Makes the waiter a victim if the holder waits for it in this database. Returns true if so.</summary>
    public bool TryEnd(XaDatabase database, List<LockWait> waits)
    {
        List<string> reached;
        string[] own;
        lock (OpenTransaction.Lock)
        {
            if (Waiter.State != TicketState.Queued || Holder.State != TicketState.Open)
            {
                return false;
            }

            (reached, own) = ([.. SessionsOf(Holder)], [.. SessionsOf(Waiter)]);
        }

        reached = LockWait.Reach(waits, reached);

        (OpenTransaction victim, string other, string locked) =
            (Waiter.Transaction, Holder.Transaction.Name, Waiter.Pool.Driver.Database);
        Refusal why = new(RefusalCode.Deadlock,
            $"Deadlock across databases: {victim.Name} waits in {locked} for {other}; {other} waits in {database.Name} "
            + $"for {victim.Name}. {victim.Name} is the victim, and is rolled back. Retry it, as RunAsync does, or "
            + $"always open {locked} first.");
        if (!reached.Intersect(own).Any() || !victim.TryMakeVictim(why))
        {
            return false;
        }

        victim.Log(why.Text);
        Waiter.Admitted?.TrySetResult();
        return true;

        IEnumerable<string> SessionsOf(PoolTicket ticket) => ticket.Transaction.Tickets
            .Where(one => one.Branch is { IsVisible: true } branch && branch.Where == database)
            .Select(one => one.Branch!.LockOwners[0]);
    }
}
