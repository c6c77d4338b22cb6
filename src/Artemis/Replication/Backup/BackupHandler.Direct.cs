using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <content>
/// The backup's side of direct commits (ADR 38). A failover disposes of the handler before it chooses a checkpoint, so
/// it finds every one that was acknowledged.
/// </content>
internal sealed partial class BackupHandler
{
    private FramedConnection? _agreedOn;
    private IncomingCommit? _incoming;

    /// <summary>Whether the primary has asked for direct commits, which need the commit log.</summary>
    internal bool NeedsLog { get; private set; }

    /// <summary>Called after each direct commit.</summary>
    internal Action? Committed { get; init; }

    private int? Agree(BackupOffer offer)
    {
        NeedsLog = offer.Direct >= DirectCommitsAgreed.Version;
        _agreedOn = NeedsLog && store.TryAgreeToDirectCommits() ? _from : null;
        return _agreedOn is null ? null : DirectCommitsAgreed.Version;
    }

    /// <summary>Another connection may bring another run, whose segments have the IDs of those in the log.</summary>
    private void LeaveDirectCommit(FramedConnection connection)
    {
        _incoming = null;
        if (connection != _agreedOn)
        {
            _agreedOn = null;
            store.EndDirectCommits();
        }
    }

    private void BeginCommit(FramedConnection connection, BackupCommit commit)
    {
        Drop();
        (_offer, _wanted, _from) = (null, new BackupAhead(commit.Checkpoint, commit.Segments), connection);
        _incoming = new IncomingCommit(commit);
        store.PinOnly(commit.Segments.Select(name => name.Number));
        RequestNext();
    }

    private void Commit(IncomingCommit incoming)
    {
        _incoming = null;
        restartFiles.KeepRun(incoming.Taken.Number, incoming.Message.Launch.Span, incoming.Taken);
        CommitFailpoints.Pass(CommitFailpoints.BeforeFlush);
        store.CommitDirectly(incoming.Taken, [.. incoming.Received.Where(file => !IsHere(file.ToName()))]);
        CommitFailpoints.Pass(CommitFailpoints.AfterFlush);
        Say(_from!, new BackupStored(incoming.Taken.Number) { Jacket = BackupLimits.Jacket });
        CommitFailpoints.Pass(CommitFailpoints.AfterSend);
        Committed?.Invoke();
    }
}
