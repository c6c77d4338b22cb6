using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Records;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;
using Ccr.Transport;

namespace Ccr.Resources.Files.Store;

/// <summary>
/// The file Server's engine: branches of atomic actions whose updates are files below one folder. It takes
/// requests of Clients and orders of the manager, from any thread, and knows no socket. Orders do their disk work on
/// the store's own threads.
/// </summary>
internal sealed partial class FileStore : IDisposable
{
    private readonly FileStoreOptions _options;
    private readonly RootFolder _root;
    private readonly StateFolder _state;
    private readonly BranchRecords _records;
    private readonly DiskThreads _disk;
    private readonly RareWords _noSpace;
    private readonly FileLockTable _locks;
    private readonly RedoApplier _applier;
    private readonly MemoryBudget _budget;
    private readonly NewFolders _newFolders;
    private readonly EndedBranches _ended = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<AtomicActionId, StoreAction> _actions = [];
    private readonly Dictionary<BranchKey, KeptOutcome> _outcomes = [];
    private readonly IncarnationFile? _last;
    private IncarnationFile? _current;
    private int _failed, _disposed;

    private FileStore(FileStoreOptions options, RootFolder root, StateFolder state)
    {
        _options = options;
        _root = root;
        _state = state;
        _last = IncarnationFile.Read(state, options.StateFolder);
        _records = new BranchRecords(state, options, _last, () => _actions.Count <= 1, Fail);
        _noSpace = new RareWords(options.Logger.WriteFailed, options.Time);
        _disk = new DiskThreads(options.DiskThreads);
        WaitLimit limit = new(options.WaitLimitMs, options.WaitJitterPercent, options.Random);
        _locks = new FileLockTable(root, options.Time, limit, options.LockedFiles);
        _applier = new RedoApplier(root, _locks, options.NewName, _disk, options.Fault, options.Writer);
        _budget = new MemoryBudget(options.StoreOctetsMax);
        _newFolders = new NewFolders(root);
    }

    /// <summary>Which start of this Server this is (SEM-7).</summary>
    internal long Incarnation => (_last?.Number ?? 0) + 1;

    /// <summary>Forces so far: of single files, of the state folder, and of the journal.</summary>
    internal (long Files, long Folders, long Journal) Forces =>
        (_state.FileForces + _applier.FileForces + _records.Forces.Notes, _state.Names.Count, _records.Forces.Journal);

    /// <summary>This start, and then those of which the journal has lost nothing (SEM-24).</summary>
    internal IReadOnlyList<JournalPosition> Starts => _records.WholeStarts;

    /// <summary>True if a start would find an image, or an outcome.</summary>
    internal bool HasRecords => !_records.IsEmpty;

    /// <summary>Files that are locked or waited for.</summary>
    internal int LockedFiles => _locks.Count;

    /// <summary>Octets of updates in memory.</summary>
    internal long OctetsHeld => _budget.Octets;

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        _disk.Dispose();
        Try(_records.Stop);
        _records.Dispose();
        Try(NoteCleanStop);
        _locks.Dispose();
        _state.Dispose();
        _root.Dispose();
    }

    /// <summary>Begins a branch; only then is there one (SEM-8).</summary>
    internal BranchAnswer Begin(AtomicActionId actionId, BranchId branch)
    {
        BranchKey key = new(actionId, branch);
        lock (_gate)
        {
            if (_failed != 0)
            {
                return BranchAnswer.Refused(Stopping());
            }

            if (_ended.Find(key) is not null || _outcomes.ContainsKey(key))
            {
                return BranchAnswer.Refused(
                    RefusalCode.WrongState, $"The {key} has ended here: begin another branch.");
            }

            if (!_actions.TryGetValue(actionId, out StoreAction? action))
            {
                if (_actions.Count >= FileLimits.OpenActionsMax)
                {
                    return BranchAnswer.Refused(
                        RefusalCode.RetryLater,
                        $"{FileLimits.OpenActionsMax} transactions are open at this Server: retry later.");
                }

                action = new StoreAction(actionId);
                _actions.Add(actionId, action);
            }

            lock (action.Gate)
            {
                return Join(action, branch);
            }
        }
    }

    /// <summary>Every branch that its manager has to be asked about, and every one-phase outcome.</summary>
    internal List<FoundBranch> Found()
    {
        List<FoundBranch> found = [];
        lock (_gate)
        {
            foreach (StoreAction action in _actions.Values)
            {
                lock (action.Gate)
                {
                    found.AddRange(action.Branches.Values.Where(branch => branch.IsReady).Select(
                        branch => new FoundBranch(action.Id, branch.Id, branch.Image!.Promised, FoundState.Ready)));
                }
            }

            found.AddRange(_outcomes.Values.Where(kept => kept.OnePhase).Select(kept => new FoundBranch(
                kept.Key.Action, kept.Key.Branch, kept.Promised, FoundState.Committed)
            {
                Damage = kept.Outcome == DoneOutcome.Committed ? null
                    : kept.Outcome == DoneOutcome.Mix ? DamageKind.Mix
                    : DamageKind.Hazard,
                DamageText = kept.Text,
            }));
        }

        return found;
    }

    /// <summary>A failure of the machine, not a mistake in this program.</summary>
    private static bool IsFailure(Exception failure) =>
        failure is IOException or UnauthorizedAccessException or OutOfMemoryException;

    /// <summary>An action has many places: the text says at which one it failed.</summary>
    private Refusal RefusalOf(Exception failure)
    {
        if (FreeSpace.IsExhausted(failure))
        {
            _noSpace.Say(failure.Message);
        }

        string at = _options.Name.Length == 0 ? "" : _options.Name + ": ";
        return failure is OutOfMemoryException
            ? new(RefusalCode.RetryLater, at + "The file Server is out of memory: retry later, or give it more.")
            : new Refusal(RefusalCode.Resource, at + failure.Message);
    }

    private static BranchAnswer Join(StoreAction action, BranchId branch)
    {
        if (action.Closed || action.Branches.ContainsKey(branch))
        {
            return BranchAnswer.Refused(
                RefusalCode.WrongState,
                $"Transaction {action.Id} has begun branch {branch} here already, or is being ended.");
        }

        action.Branches.Add(branch, new StoreBranch(branch));
        return BranchAnswer.Begun;
    }

    private static Refusal Stopping() => new(
        RefusalCode.Stopping, "The file Server is stopping after a failed write: retry when it runs again.");

    private void Doom(StoreAction action, Refusal why)
    {
        bool holdsReady;
        lock (action.Gate)
        {
            action.Doom(why, _budget);
            holdsReady = action.Branches.Values.Any(branch => branch.IsReady);
        }

        if (!holdsReady)
        {
            _locks.ReleaseAll(action.Owner);
        }
    }

    /// <summary>A branch is over. The last one takes the action's locks and memory with it.</summary>
    private void End(StoreAction action, BranchId branch, DoneOutcome outcome)
    {
        bool last;
        lock (_gate)
        {
            lock (action.Gate)
            {
                action.Branches.Remove(branch);
                last = action.Branches.Count == 0;
                action.Removed = last;
            }

            _ended.Add(new BranchKey(action.Id, branch), outcome);
            if (last)
            {
                _actions.Remove(action.Id);
            }
        }

        if (last)
        {
            action.DropUpdates(_budget);
            _newFolders.Leave(action.Id, keeps: outcome != DoneOutcome.RolledBack);
            _locks.ReleaseAll(action.Owner);
            _options.Fault(FaultPoint.LocksFreed);
        }
    }

    private StoreAction? FindAction(AtomicActionId id)
    {
        lock (_gate)
        {
            return _actions.GetValueOrDefault(id);
        }
    }

    private void Fail(string reason)
    {
        if (Interlocked.Exchange(ref _failed, 1) == 0)
        {
            _options.Failed(reason);
        }
    }
}
