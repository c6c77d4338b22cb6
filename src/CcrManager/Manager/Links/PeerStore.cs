using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Links;

/// <summary>The peer table and its file: a change is durable before anybody acts on it (SEM-6).</summary>
internal sealed class PeerStore(PeerTable table, PeerFile file, ILogger logger)
{
    private readonly Lock _lock = new();
    private bool _isBehind;

    /// <summary>The nodes that an operator has retired. It never waits for the file.</summary>
    public IReadOnlyList<NodeName> Retired { get; private set; } = table.Retired;

    /// <summary>All nodes that are known, by name.</summary>
    public IReadOnlyList<Announcement> Known
    {
        get
        {
            lock (_lock)
            {
                return table.Known;
            }
        }
    }

    /// <summary>What is known of a node, or null.</summary>
    public Announcement? Find(NodeName node)
    {
        lock (_lock)
        {
            return table.Find(node);
        }
    }

    /// <summary>Checks an announcement, and saves it if it has new information.</summary>
    public PeerVerdict Note(Announcement seen, bool firstHand)
    {
        lock (_lock)
        {
            PeerVerdict verdict = table.Judge(seen, firstHand);
            if (verdict.News == PeerNews.Known)
            {
                return verdict;
            }

            try
            {
                file.Save(table.ToSaveWith(seen));
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                ManagerLog.PeersNotSaved(logger, failure.Message);
                return new PeerVerdict(PeerNews.Known, new Refusal(
                    RefusalCode.RetryLater,
                    $"The record of {seen.Identity.Node} could not be saved: {failure.Message}"));
            }

            table.Accept(seen);
            Retired = table.Retired;
            return verdict;
        }
    }

    /// <summary>
    /// Records that a peer's log is flushed up to this position. The next <see cref="SaveReached"/> saves it.
    /// </summary>
    public void HasReached(ManagerIdentity peer, long position)
    {
        lock (_lock)
        {
            _isBehind |= table.HasReached(peer, position);
        }
    }

    /// <summary>Saves the peers' log positions, if they have changed.</summary>
    public void SaveReached()
    {
        lock (_lock)
        {
            if (!_isBehind)
            {
                return;
            }

            try
            {
                file.Save(table.ToSave);
                _isBehind = false;
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                ManagerLog.PeersNotSaved(logger, failure.Message);
            }
        }
    }

    /// <summary>Forgets a node if it still has this log. That is saved together with the node's next log.</summary>
    public void Forget(ManagerIdentity known)
    {
        lock (_lock)
        {
            table.Forget(known);
        }
    }

    /// <summary>
    /// Lets a node continue with another log, on an operator's command. Returns false if the node is unknown.
    /// </summary>
    /// <exception cref="IOException">The change could not be saved, and may be lost at a restart.</exception>
    public bool Reset(NodeName node)
    {
        lock (_lock)
        {
            if (!table.Reset(node))
            {
                return false;
            }

            Retired = table.Retired;
            file.Save(table.ToSave);
            return true;
        }
    }

    /// <inheritdoc cref="PeerTable.Retire"/>
    /// <exception cref="IOException">The change could not be saved, and may be lost at a restart.</exception>
    public void Retire(NodeName node)
    {
        lock (_lock)
        {
            table.Retire(node);
            Retired = table.Retired;
            file.Save(table.ToSave);
        }
    }
}
