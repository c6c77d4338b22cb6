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
    private Task? _asking;
    private (ManagerSession? Of, long End) _given;
    private ManagerSession? _drained;

    /// <summary>The transient refusal of a node that an operator has drained.</summary>
    public static Refusal Drained(NodeName node) =>
        new(RefusalCode.RetryLater, $"Node {node} is drained for maintenance, and rejects new transactions.");

    /// <summary>While a session's node is drained, the pool hands out no ID of that session.</summary>
    public void SetDrained(ManagerSession of, bool isDrained)
    {
        lock (_lock)
        {
            _drained = isDrained ? of : null;
        }
    }

    public bool IsDrained(ManagerSession of) => Volatile.Read(ref _drained) == of;

    /// <summary>How many transactions of a session have begun and not ended.</summary>
    public int CountOpen(ManagerSession of)
    {
        lock (_lock)
        {
            return _blocks.Where(b => b.Session == of).Sum(b => b.Open);
        }
    }

    /// <summary>Returns the next transaction ID, and the block to which the ID must be returned.</summary>
    public async ValueTask<(LeaseBlock Block, AtomicActionId Action)> NextAsync(CancellationToken cancellation)
    {
        while (true)
        {
            Task asking;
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
                        _ = Ask();
                    }

                    return (block, action);
                }

                asking = Ask();
            }

            await asking.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Requests a block, unless a request is already in flight. The caller holds the lock.</summary>
    private Task Ask()
    {
        if (_asking is null or { IsCompleted: true })
        {
            _asking = Task.Run(AskAsync);
        }

        return _asking;
    }

    private async Task AskAsync()
    {
        ManagerSession live = await session(CancellationToken.None).ConfigureAwait(false);
        LeaseActions message = NextRequest(live);
        try
        {
            SessionMessage answer = await live.RequestAsync(message, CancellationToken.None).ConfigureAwait(false);
            Leased leased = answer as Leased ?? throw CcrClient.Unexpected(live, answer);
            lock (_lock)
            {
                _blocks.Add(new LeaseBlock(live, leased.Epoch, leased.First, leased.Count));
                _given = (live, leased.First + leased.Count);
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
            long none = _given.Of == live ? _given.End : 0;
            long[] kept = [.. _blocks.Where(b => b.Session == live).Select(b => b.First)];

            // A long transaction keeps the lowest block in use, while later ones end.
            return new LeaseActions(live.NextReference(), BlockSize, kept is [long lowest, ..] ? lowest : none)
            {
                Kept = _blocks.Exists(b => b.Left == 0) ? kept : null,
            };
        }
    }
}
