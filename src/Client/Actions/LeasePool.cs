using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// Holds transaction IDs leased from the manager, so that opening an action costs no round trip. The next block is
/// requested when half of the current block is used. A block is valid only as long as its session.
/// </summary>
internal sealed class LeasePool(Func<CancellationToken, Task<ManagerSession>> session)
{
    private const int BlockSize = 256;

    private readonly Lock _lock = new();
    private readonly List<LeaseBlock> _blocks = [];
    private Task? _leaseRequest;
    private (ManagerSession? Of, long End) _lastLease;
    private ManagerSession? _drained;

    /// <summary>The transient refusal of a node that an operator has drained.</summary>
    public static Refusal Drained(NodeName node) =>
        new(RefusalCode.RetryLater, $"Node {node} is drained for maintenance, and rejects new transactions.");

    /// <summary>While a session's node is drained, the pool hands out no ID of that session.</summary>
    public void SetDrained(ManagerSession owner, bool isDrained)
    {
        lock (_lock)
        {
            _drained = isDrained ? owner : null;
        }
    }

    public bool IsDrained(ManagerSession owner) => Volatile.Read(ref _drained) == owner;

    /// <summary>How many transactions of a session have begun and not ended.</summary>
    public int CountOpen(ManagerSession owner)
    {
        lock (_lock)
        {
            return _blocks.Where(b => b.Session == owner).Sum(b => b.Open);
        }
    }

    /// <summary>Returns the next transaction ID, and the block to which the ID must be returned.</summary>
    public async ValueTask<(LeaseBlock Block, AtomicActionId Action)> NextAsync(CancellationToken cancellation)
    {
        while (true)
        {
            Task request;
            lock (_lock)
            {
                LeaseBlock? block = _blocks.Find(b => b.Left > 0 && !b.Session.IsLost);
                if (block is not null)
                {
                    if (block.Session == _drained)
                    {
                        throw new CcrRefusedException(Drained(block.Session.Identity.Node));
                    }

                    AtomicActionId action = block.Take();
                    if (block.Left == BlockSize / 2)
                    {
                        _ = StartLeaseRequest();
                    }

                    return (block, action);
                }

                request = StartLeaseRequest();
            }

            await request.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Requests a block, unless a request is already in flight. The caller holds the lock.</summary>
    private Task StartLeaseRequest()
    {
        if (_leaseRequest is null or { IsCompleted: true })
        {
            _leaseRequest = Task.Run(LeaseBlockAsync);
        }

        return _leaseRequest;
    }

    private async Task LeaseBlockAsync()
    {
        ManagerSession live = await session(CancellationToken.None).ConfigureAwait(false);
        LeaseActions message = NextRequest(live);
        try
        {
            SessionMessage response = await live.RequestAsync(message, CancellationToken.None).ConfigureAwait(false);
            Leased leased = response as Leased ?? throw CcrClient.Unexpected(live, response);
            lock (_lock)
            {
                _blocks.Add(new LeaseBlock(live, leased.Epoch, leased.First, leased.Count));
                _lastLease = (live, leased.First + leased.Count);
            }
        }
        catch (SessionLostException e)
        {
            throw new CcrManagerLostException(
                "The connection to the manager was lost while a transaction was being begun: none was begun. "
                + $"{e.Message}",
                    e);
        }
    }

    /// <summary>
    /// Builds the next lease request, which also returns the finished blocks. The pool drops those blocks.
    /// </summary>
    private LeaseActions NextRequest(ManagerSession live)
    {
        lock (_lock)
        {
            _blocks.RemoveAll(b => b.IsOver || b.Session.IsLost);
            long leasedEnd = _lastLease.Of == live ? _lastLease.End : 0;
            long[] kept = [.. _blocks.Where(b => b.Session == live).Select(b => b.First)];

            // A long transaction keeps the lowest block in use, while later ones end.
            return new LeaseActions(live.NextReference(), BlockSize, kept is [long lowest, ..] ? lowest : leasedEnd)
            {
                Kept = _blocks.Exists(b => b.Left == 0) ? kept : null,
            };
        }
    }
}
