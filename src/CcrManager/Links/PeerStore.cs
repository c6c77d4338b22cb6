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

    /// <summary>Judges an announcement, and takes it in where it is news.</summary>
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

    /// <summary>A peer's log is forced up to this record; kept by the next <see cref="SaveReached"/>.</summary>
    public void HasReached(ManagerIdentity peer, long position)
    {
        lock (_lock)
        {
            _isBehind |= table.HasReached(peer, position);
        }
    }

    /// <summary>Saves how far the peers' logs have got, where that is news.</summary>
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

    /// <summary>The operator accepts that a node goes on with another log; false when the node is not known.</summary>
    /// <exception cref="IOException">It could not be saved, and may not last.</exception>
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
    /// <exception cref="IOException">It could not be saved, and may not last.</exception>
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
