using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// The queue of transactions in front of a driver's connection pool (ADR 0029). The oldest transaction goes first, so
/// one that already holds a connection does not queue behind later requests.
/// </summary>
internal sealed partial class PoolQueue(DriverPool driver)
{
    private const int ReserveMs = 60_000;

    /// <summary>The server connections that are left to recovery and to deadlock detection.</summary>
    private const int HeadroomMax = 5;

    /// <summary>Finding the server's limit reconnects the pool, so a large pool tries less often.</summary>
    private const int ServerLimitMsPerConnection = 500;

    /// <summary>
    /// How long an inner transaction waits for its outer transaction's write lock. The outer one can end meanwhile only
    /// if it does not wait for the inner one.
    /// </summary>
    private const int OuterLockTimeoutMs = 2_000;

    private readonly LinkedList<PoolTicket> _admitted = [], _starting = [], _continuing = [];
    private (int Count, long UntilMs) _reserve, _serverLimit;
    private long _usedAtMs;

    public DriverPool Driver => driver;

    public long NowMs => driver.Time.NowMs();

    /// <summary>When a transaction last asked for a connection, or returned one.</summary>
    public long UsedAtMs => Volatile.Read(ref _usedAtMs);

    /// <summary>The tickets that count against the pool's size.</summary>
    public IEnumerable<PoolTicket> Admitted => _admitted;

    public bool IsFull => _admitted.Count >= Size;

    private int? ServerLimit => NowMs < _serverLimit.UntilMs ? _serverLimit.Count : null;

    private int Size => ServerLimit is { } limit ? limit - Math.Min(limit / 10, HeadroomMax) : driver.Size;

    /// <summary>Connections that only a transaction which holds another one may take.</summary>
    private int Reserve => NowMs < _reserve.UntilMs ? Math.Min(_reserve.Count, Size - 1) : 0;

    /// <summary>
    /// Opens a connection for a transaction. The caller returns the ticket after it has closed the connection.
    /// </summary>
    public async ValueTask<(DbConnection, PoolTicket)> OpenAsync(object owner, CancellationToken cancellation)
    {
        long began = NowMs;
        Volatile.Write(ref _usedAtMs, began);
        PoolTicket ticket = Enqueue(owner);
        try
        {
            while (true)
            {
                if (ticket.Admitted is { Task.IsCompleted: false })
                {
                    await WaitAsync(ticket, began, cancellation).ConfigureAwait(false);
                }

                if (await TryOpenAsync(ticket, cancellation).ConfigureAwait(false) is { } connection)
                {
                    return (connection, ticket);
                }
            }
        }
        catch
        {
            Return(ticket);
            throw;
        }
    }

    public void Return(PoolTicket ticket)
    {
        Volatile.Write(ref _usedAtMs, NowMs);
        bool endsBurst;
        lock (OpenTransaction.Lock)
        {
            _returnedAtMs = _usedAtMs;
            Move(ticket, TicketState.Returned, null);
            ticket.Transaction.Remove(ticket);
            foreach (OpenTransaction outer in ticket.Outer)
            {
                outer.InnerTickets.Remove(ticket);
            }

            Admit();
            endsBurst = _admitted.Count == 0 && _serverLimit.Count > 0;
            _serverLimit = endsBurst ? default : _serverLimit;
        }

        if (endsBurst)
        {
            Clear(); // idle connections would keep other clients out of the full server for minutes
        }
    }

    /// <summary>Admits waiting tickets while the pool has room. The caller holds the lock.</summary>
    public void Admit()
    {
        while (Next() is { } ticket && !IsGrowing)
        {
            Admit(ticket);
        }
    }

    /// <summary>Ends a deadlock with a connection outside the pool. The caller holds the lock.</summary>
    public void Bypass(PoolTicket ticket)
    {
        Move(ticket, TicketState.Unpooled, null);
        ticket.Admitted?.TrySetResult();
        _ = ticket.Redirect?.CancelAsync();
        Admit();
    }

    /// <summary>
    /// Reserves connections to prevent the next deadlock. Each ticket that waits in the driver shows that one more
    /// connection is unavailable.
    /// </summary>
    public void KeepReserve() => _reserve = (
        Math.Max(Reserve, 1 + _admitted.Count(ticket => ticket.IsWaiting)), NowMs + ReserveMs);

    private static void Move(PoolTicket ticket, TicketState state, LinkedList<PoolTicket>? list)
    {
        ticket.Node.List?.Remove(ticket.Node);
        list?.AddLast(ticket.Node);
        ticket.Pool.CountMove(ticket.State, state);
        ticket.State = state;
    }

    private void Admit(PoolTicket ticket)
    {
        Move(ticket, TicketState.Opening, _admitted);
        if (_admitted.Count >= ConnectsMax && _admitted.Count > Peak)
        {
            ConnectOthers();
        }

        ticket.AdmittedAtMs = NowMs;
        ticket.Admitted?.TrySetResult();
        foreach (PoolTicket other in ticket.Transaction.Tickets)
        {
            if (other.Node.List == other.Pool._starting)
            {
                Move(other, TicketState.Queued, other.Pool._continuing); // both connections open in parallel
            }
        }
    }

    private PoolTicket? Next()
    {
        (PoolTicket? continuing, PoolTicket? starting) = (_continuing.First?.Value, _starting.First?.Value);
        return (continuing ?? starting) is null || IsFull ? null
            : continuing is null ? (_admitted.Count < Size - Reserve ? starting : null)
            : Reserve == 0 && starting?.Transaction.Began < continuing.Transaction.Began ? starting
            : continuing;
    }

    private PoolTicket Enqueue(object owner)
    {
        lock (OpenTransaction.Lock)
        {
            PoolTicket ticket = new(this, OpenTransaction.Of(owner));
            Move(ticket, TicketState.Queued, QueueOf(ticket));
            ticket.Transaction.Tickets.Add(ticket);
            Admit();
            if (ticket.State == TicketState.Queued)
            {
                ticket.Admitted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            return ticket;
        }
    }

    private async Task WaitAsync(PoolTicket ticket, long began, CancellationToken cancellation)
    {
        object[] suspended = [.. TransactionContext.FindSuspended()];
        bool isLockedByOuter;
        lock (OpenTransaction.Lock)
        {
            if (suspended.Length > 0 && ticket is { State: TicketState.Queued, Outer: [] })
            {
                ticket.Outer = [.. suspended.Select(OpenTransaction.Find).OfType<OpenTransaction>()];
                Array.ForEach(ticket.Outer, outer => outer.InnerTickets.Add(ticket));
                Move(ticket, TicketState.Queued, QueueOf(ticket));
                Admit();
            }

            PoolDeadlock.Resolve(ticket);
            isLockedByOuter = driver.IsWriteLock && _admitted.Any(one => ticket.Outer.Contains(one.Transaction));
        }

        using CancellationTokenSource either =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, ticket.Transaction.RolledBack);
        long untilMs = isLockedByOuter ? NowMs + OuterLockTimeoutMs
            : driver.TimeoutSeconds == 0 ? long.MaxValue
            : began + (driver.TimeoutSeconds * 1_000L);
        Task admitted = ticket.Admitted!.Task;
        await WaitUntilAsync(ticket, untilMs, either.Token).ConfigureAwait(false);
        if (driver.IsWriteLock && ticket.Transaction.Deadlock is { } why)
        {
            throw new XaSessionEndedException(why.Text, new CcrRefusedException(why))
            {
                MayRetry = true,
                State = "40001",
            };
        }

        if (!admitted.IsCompleted)
        {
            cancellation.ThrowIfCancellationRequested();
            throw either.IsCancellationRequested ? new CcrRefusedException(ticket.Transaction.RollbackReason)
                : isLockedByOuter ? new InvalidOperationException(
                    $"{driver.Database} allows one writing transaction at a time, and the outer transaction is that "
                    + "one. Do this work in the outer transaction, or after it.")
                : driver.Exhausted(ServerLimit);
        }
    }

    private async Task WaitUntilAsync(PoolTicket ticket, long untilMs, CancellationToken cancellation)
    {
        Task admitted = ticket.Admitted!.Task;
        for (bool hasTimedOut = false; !hasTimedOut;)
        {
            TimeSpan pause = TimeSpan.FromMilliseconds(Math.Clamp(untilMs - NowMs, 0, ConnectStallMs));
            await admitted.WaitAsync(pause, driver.Time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (admitted.IsCompleted || cancellation.IsCancellationRequested)
            {
                return;
            }

            lock (OpenTransaction.Lock)
            {
                Admit(); // the connects may have stalled
                if (hasTimedOut = NowMs >= untilMs)
                {
                    AdmitIfRoom(ticket);
                }
            }
        }
    }

    /// <summary>
    /// Opens the ticket's connection. Returns null if the ticket has changed its state, and must try again.
    /// </summary>
    private async ValueTask<DbConnection?> TryOpenAsync(PoolTicket ticket, CancellationToken cancellation)
    {
        bool isUnpooled;
        lock (OpenTransaction.Lock)
        {
            isUnpooled = ticket.State == TicketState.Unpooled;
            ticket.Redirect = isUnpooled || !ticket.HoldsOthers
                ? null
                : CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        }

        DbConnection? connection = null;
        try
        {
            return connection = isUnpooled
                ? await driver.OpenUnpooledAsync(cancellation).ConfigureAwait(false)
                : await driver.OpenAsync(ticket.Redirect?.Token ?? cancellation).ConfigureAwait(false);
        }
        catch (Exception) when (!isUnpooled && ticket.State == TicketState.Unpooled)
        {
            return null;
        }
        catch (DbException e) when (driver.IsServerFull(e))
        {
            if ((isUnpooled || !Requeue(ticket)) && !await WaitForRoomAsync(cancellation).ConfigureAwait(false))
            {
                throw;
            }

            return null;
        }
        finally
        {
            lock (OpenTransaction.Lock)
            {
                ticket.Redirect?.Dispose();
                ticket.Redirect = null;
                _rejected = connection is null ? _rejected : null;
                if (connection is not null && !isUnpooled)
                {
                    Move(ticket, TicketState.Open, _admitted);
                    Admit();
                }
            }
        }
    }

    /// <summary>
    /// Queues a ticket again, because the server accepts fewer connections than the pool allows. The defaults of
    /// PostgreSQL and Npgsql cause that. Returns false if no other transaction has a connection that this ticket could
    /// wait for.
    /// </summary>
    private bool Requeue(PoolTicket ticket)
    {
        List<DriverPool> shrinking = [];
        bool waits;
        lock (OpenTransaction.Lock)
        {
            // The first database of a shared server takes its connections, and would leave none to the second.
            List<PoolQueue> sharing = ticket.Transaction.Tickets.ConvertAll(one => one.Pool)
                .FindAll(one => one.Driver.Server == driver.Server);
            int share = Math.Max(1, sharing.Sum(one => one._admitted.Count(IsConnected)) / sharing.Count);
            List<PoolQueue> larger = sharing.FindAll(one => one != this && one._admitted.Count > share);
            larger.ForEach(other => other.Limit(share, shrinking));

            if (waits = _admitted.Count > 1)
            {
                Limit(Math.Min(_admitted.Count - 1, ServerLimit ?? int.MaxValue), shrinking);
                ticket.Admitted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                Move(ticket, TicketState.Queued, null);
                QueueOf(ticket).AddFirst(ticket.Node);
            }
            else if (larger.Count > 0)
            {
                Limit(share, shrinking); // this pool takes the freed connections, and must return them after the burst
            }
        }

        shrinking.ForEach(pool => pool.Clear()); // or the driver would keep the surplus as idle connections
        return waits;

        static bool IsConnected(PoolTicket one) => one.State == TicketState.Open;
    }

    private void Limit(int connections, List<DriverPool> shrinking)
    {
        bool isNew = ServerLimit is not { } before || connections < before - 1;
        _serverLimit = (connections, NowMs + ((long)connections * ServerLimitMsPerConnection));
        if (isNew && Size < _admitted.Count - 1)
        {
            shrinking.Add(driver);
        }
    }
}
