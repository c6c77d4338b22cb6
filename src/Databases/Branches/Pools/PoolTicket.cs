using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>How far a transaction's request for a connection has come.</summary>
internal enum TicketState
{
    /// <summary>The ticket waits in the <see cref="PoolQueue"/>.</summary>
    Queued,

    /// <summary>The ticket is admitted to the pool, and waits for the driver.</summary>
    Opening,

    /// <summary>The ticket holds a connection of the pool.</summary>
    Open,

    /// <summary>The ticket has a connection outside the pool, to end a deadlock.</summary>
    Unpooled,

    Returned,
}

/// <summary>A transaction's request for one connection. <see cref="OpenTransaction.Lock"/> guards it.</summary>
internal sealed class PoolTicket
{
    /// <summary>After this time the driver is assumed to wait for connections that other code holds.</summary>
    private const int OpeningMs = 500;

    public PoolTicket(PoolQueue pool, OpenTransaction transaction) =>
        (Pool, Transaction, Node) = (pool, transaction, new LinkedListNode<PoolTicket>(this));

    public PoolQueue Pool { get; }

    public OpenTransaction Transaction { get; }

    /// <summary>The ticket's node in one of the queue's lists.</summary>
    public LinkedListNode<PoolTicket> Node { get; }

    public TicketState State { get; set; }

    public long AdmittedAtMs { get; set; }

    /// <summary>Completes when the ticket leaves the queue. Null if the ticket never had to wait.</summary>
    public TaskCompletionSource? Admitted { get; set; }

    /// <summary>Ends the wait for the driver. Null if that wait holds up no other connection.</summary>
    public CancellationTokenSource? Redirect { get; set; }

    /// <summary>The suspended outer transactions that wait together with this ticket.</summary>
    public OpenTransaction[] Outer { get; set; } = [];

    public XaBranch? Branch { get; set; }

    public bool IsWaiting => State == TicketState.Queued
        || (State == TicketState.Opening && Pool.NowMs - AdmittedAtMs > OpeningMs);

    /// <summary>True if other connections stay in use while this ticket waits.</summary>
    public bool HoldsOthers
    {
        get
        {
            foreach (PoolTicket other in Transaction.Tickets)
            {
                if (other != this && other.State != TicketState.Queued)
                {
                    return true;
                }
            }

            return Outer.Length > 0;
        }
    }

    /// <summary>Returns the connection to the driver, and admits the next ticket.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="isClean">
    /// True if the server has confirmed the transaction's end. If not, the connection is closed.
    /// </param>
    public async ValueTask ReturnAsync(DbConnection connection, bool isClean)
    {
        try
        {
            await using (connection.ConfigureAwait(false))
            {
                await (isClean ? Task.CompletedTask : Pool.Driver.EvictAsync(connection)).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || !isClean)
        {
            // The connection is broken, or has just ended its own session. Drivers report that in many ways.
        }
        finally
        {
            Pool.Return(this);
        }
    }
}
