using System.Collections.Concurrent;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Operator;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Replicas;

/// <summary>
/// A manager's links in a cluster (ADR 0027). The store has the addresses, so nodes pass on no announcements, and link
/// only to the nodes with which they have had a transaction.
/// </summary>
internal sealed class ClusterLinks(IMembership slot, LaneSet lanes, TimeProvider time)
{
    /// <summary>Well below the timeout of a connection attempt, which then uses the last known address.</summary>
    private static readonly TimeSpan FindTimeout = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<NodeName, ClusterPeer> _found = [];
    private readonly Dictionary<NodeName, Task> _finding = [];

    /// <summary>Where the node's manager runs now, or null.</summary>
    public async Task<string?> AddressOfAsync(NodeName node, CancellationToken cancel)
    {
        await FindAsync(node).WaitAsync(FindTimeout, time, cancel)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _found.GetValueOrDefault(node)?.Address is [_, ..] address ? address : null;
    }

    /// <summary>True when the last lookup has found a slot of that name.</summary>
    public bool IsMember(NodeName node) => _found.ContainsKey(node);

    /// <inheritdoc cref="ILogHome.HasSettled"/>
    public bool HasSettled(NodeName node, uint epoch) =>
        _found.GetValueOrDefault(node) is { IsFree: true } found && found.Identity.Epoch >= epoch;

    /// <summary>True if the store confirms this start of a node. The call may block.</summary>
    public bool Knows(Announcement start)
    {
        // A new owner writes its address with its first heartbeat.
        bool IsFound() => _found.GetValueOrDefault(start.Identity.Node) is { } found && found.Identity == start.Identity
            && (found.Address.Length == 0 || found.Address == start.Address);
        if (!IsFound())
        {
            Find(start.Identity.Node);
        }

        return IsFound();
    }

    /// <summary>A deputy's certificate counts only for the start that the store has given to it (SEM-23).</summary>
    public Refusal? FindRejection(ManagerIdentity peer, NodeName deputy)
    {
        if (_found.GetValueOrDefault(peer.Node) is { } found && found.Identity == peer && found.Holder == deputy.Value)
        {
            return null;
        }

        _ = FindAsync(peer.Node);
        return new Refusal(RefusalCode.RetryLater, $"etcd has not confirmed yet that {deputy} has taken over {peer}.");
    }

    private Task FindAsync(NodeName node)
    {
        lock (_finding)
        {
            return _finding.GetValueOrDefault(node) is { IsCompleted: false } running
                ? running
                : _finding[node] = Task.Run(() => Find(node));
        }
    }

    private void Find(NodeName node)
    {
        try
        {
            if (slot.Find(node) is not { } peer)
            {
                _found.TryRemove(node, out _);
            }
            else if ((_found[node] = peer).IsFree)
            {
                AskForOwnerIfNeeded(node);
            }
        }
        catch (IOException)
        {
            // The heartbeat reports the store's failure.
        }
    }

    private void AskForOwnerIfNeeded(NodeName node) => LaneQuery.Ask(
        lanes,
        (_, core) => core.Describe(null, held: false).Any(one => ReplacedLogs.Involves(one, node)
            && (one.Superior == node || one.Outcome is Outcome.Committed or Outcome.InDoubt)),
        results =>
        {
            if (results.Contains(true))
            {
                slot.AskForOwner(node);
            }
        });
}
