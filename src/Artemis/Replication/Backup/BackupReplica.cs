using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// The backup's copy of one node's checkpoints, and the Server that prepares and commits them. A backup has one for the
/// home, and one for each part.
/// </summary>
internal sealed class BackupReplica : ICheckpointSource, IAsyncDisposable
{
    /// <summary>After this silence, segments get the files that a failover would otherwise have to write.</summary>
    private static readonly TimeSpan IdleAfter = TimeSpan.FromMilliseconds(250);

    private readonly CheckpointServerOptions _options;
    private readonly ITimer _idle;
    private readonly OpenedGroup _group;
    private readonly CheckpointLock _checkpointLock;
    private readonly RestartFilesWriter _restartFiles;
    private CcrServer? _server;
    private TrialScheduler? _trials;
    private Task _compacting = Task.CompletedTask;

    /// <summary>Opens the directory.</summary>
    /// <exception cref="IOException">Another process serves it.</exception>
    /// <exception cref="InvalidDataException">The journal is damaged; the message says where.</exception>
    internal BackupReplica(CheckpointServerOptions options)
    {
        _options = options;
        _checkpointLock = new CheckpointLock(options.LockTimeout, options.Time);
        PartHistory = new PartHistory(options.Folder);

        // Nothing is compacted here: that would give segments numbers that the other node gives too.
        _group = OpenedGroup.Open(options.Folder, options.Settings with { ChainMax = int.MaxValue });
        try
        {
            Sender = new KnownSender(options, Store);
        }
        catch
        {
            _group.Dispose();
            throw;
        }

        _restartFiles = new RestartFilesWriter(options, Store, PartHistory);
        Handler = new BackupHandler(options, Store, _checkpointLock, _restartFiles) { Committed = CheckpointEnded };
        _idle = options.Time.CreateTimer(
            _ => Try(() => Store.Segments.MoveToFiles()), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    internal BackupHandler Handler { get; }

    internal KnownSender Sender { get; }

    internal GroupStore Store => _group.Store;

    internal PartHistory PartHistory { get; }

    /// <summary>
    /// Completes when the Server has registered with the manager, and has reported its in-doubt branches.
    /// </summary>
    internal Task Registered => _server!.Registered;

    /// <summary>Whether a transaction has the lock, or a branch here is unresolved.</summary>
    internal bool IsBusy => _checkpointLock.Holder is not null || Store.Read(state => state.Unresolved.Any());

    /// <summary>Called after unused checkpoints were removed.</summary>
    internal Action? Compacted { get; set; }

    /// <summary>What keeps this replica from committing checkpoints, or from restoring them.</summary>
    internal IEnumerable<StatusProblem> Problems()
    {
        long first = _restartFiles.FirstToTry;
        if (_trials!.Report is { State: TrialState.Passed or TrialState.OldJacket } last && last.Checkpoint < first
            && Store.Read(state => state.Candidates.Any(one => one.Number >= first)))
        {
            _trials.Reset();
        }

        return StatusProblem.OfNode(Store, _server!.Manager is not null, _trials.Report);
    }

    /// <inheritdoc cref="TrialScheduler.Defer"/>
    internal void DeferTrials() => _trials?.Defer();

    /// <param name="address">Where checkpoints are brought to.</param>
    /// <param name="status">Null for the replica of a part.</param>
    internal void Serve(string address, StatusPublisher? status = null)
    {
        _server = GroupServer.Start(
            _options, Store, BackupServer.Kind, [address], new GroupBranches(Store, _checkpointLock, this, []), status);
        _trials = new TrialScheduler(_options, Store);
    }

    /// <summary>It takes part in nothing any more; what is on its way may still arrive.</summary>
    internal ValueTask StopAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        await (_trials?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        Handler.Dispose();
        await _idle.DisposeAsync().ConfigureAwait(false);
        await _compacting.ConfigureAwait(false);
        Close();
    }

    /// <summary>Enough for one that has never served.</summary>
    internal void Close()
    {
        Handler.Dispose();
        _idle.Dispose();
        _group.Dispose();
    }

    public bool IsScheduled(AtomicActionId action) => false;

    public Task<StoredCheckpoint> TakeAsync(BranchContext branch, CancellationToken cancellation) =>
        Handler.AwaitAsync(branch, cancellation);

    public void CheckpointEnded()
    {
        _idle.Change(IdleAfter, Timeout.InfiniteTimeSpan);
        if (_compacting.IsCompleted && Store.IsCleanupDue)
        {
            _compacting = Task.Run(() => Try(Compact));
        }
    }

    private void Compact()
    {
        Store.Compact();
        Compacted?.Invoke();
        if (Handler.NeedsLog)
        {
            Store.MaintainLog();
        }
    }

    private void Try(Action cleanup)
    {
        try
        {
            cleanup();
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            _options.Events.CleanupFailed(e.Message);
        }
    }
}
