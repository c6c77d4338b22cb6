using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <summary>
/// The peers that a starting manager waits for. Each reachable node that may know this node is contacted first, because
/// it may have seen more of the log than this copy holds. Until then the lanes respond to nobody (SEM-6).
/// </summary>
internal sealed class StartupPeers
{
    private readonly HashSet<NodeName> _awaited;
    private readonly TaskCompletionSource _heard = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private StartupPeers(IEnumerable<NodeName> peers)
    {
        _awaited = [.. peers];
        if (_awaited.Count == 0)
        {
            _heard.SetResult();
        }
    }

    /// <summary>Completes when each peer has responded, or could not be reached.</summary>
    public Task Heard => _heard.Task;

    /// <summary>The peers that have not responded yet.</summary>
    public IReadOnlyList<NodeName> Awaited
    {
        get
        {
            lock (_awaited)
            {
                return [.. _awaited];
            }
        }
    }

    /// <summary>
    /// Waits for the saved peers and the configured ones: a copy of the data may be older than the first link to a
    /// peer. A log's first start has no earlier start to compare, so it does not wait for configured peers.
    /// </summary>
    public static StartupPeers Of(
        ManagerIdentity self, IEnumerable<Announcement> saved, IEnumerable<NodeName> configured) =>
        new(saved.Where(one => one.Address.Length > 0).Select(one => one.Identity.Node)
            .Concat(configured.Where(node => self.Epoch > 1 && node != self.Node)));

    /// <summary>Records that a node has reported what it knows, or cannot be reached.</summary>
    public void From(NodeName node)
    {
        lock (_awaited)
        {
            if (_awaited.Remove(node) && _awaited.Count == 0)
            {
                _heard.SetResult();
            }
        }
    }
}
