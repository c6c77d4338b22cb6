namespace Ccr.Resources.Xa;

/// <content>Transactions that hold connections in other processes. The caller holds the lock.</content>
internal sealed partial class PoolQueue
{
    /// <summary>A pool that has got a connection back within this time is busy, and is in no deadlock.</summary>
    private const int StalledMs = 200;

    private long _returnedAtMs;
    private bool _isReserveForServices;

    public bool IsStalled => NowMs - _returnedAtMs >= StalledMs;

    /// <summary>True if the pool has a reserve, and this ticket waits without the right to use it.</summary>
    public bool IsKeptFromReserve(PoolTicket ticket) => ticket.Node.List == _starting && Reserve > 0;

    /// <summary>Lets a queued ticket use the reserve, if there is one.</summary>
    public void Promote(PoolTicket ticket)
    {
        if (IsKeptFromReserve(ticket))
        {
            Move(ticket, TicketState.Queued, _continuing);
            Admit();
        }
    }

    /// <summary>
    /// Keeps a reserve after a deadlock across services. If the application's own transactions had filled the pool, the
    /// requests of other applications may use the reserve without checking whether their callers hold a connection.
    /// </summary>
    public void KeepReserveAcrossServices()
    {
        KeepReserve();
        _isReserveForServices = _admitted.Any(one => !one.Transaction.IsOfService);
    }

    private LinkedList<PoolTicket> QueueOf(PoolTicket ticket) => ticket.HoldsOthers || ticket.Transaction.HasCalled
        || (_isReserveForServices && ticket.Transaction.IsOfService && Reserve > 0) ? _continuing : _starting;
}
