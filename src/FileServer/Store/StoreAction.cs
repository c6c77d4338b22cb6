using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Redo;

namespace Ccr.Resources.Files.Store;

/// <summary>A branch of an action at this Server.</summary>
internal sealed class StoreBranch(BranchId branch)
{
    /// <summary>Its name.</summary>
    internal BranchId Id { get; } = branch;

    /// <summary>Its ready record, once forced; contents are left out after a restart.</summary>
    internal RedoImage? Image { get; set; }

    /// <summary>Where that record is in the journal. Null after a restart, when the manager has it.</summary>
    internal JournalPosition? Prepared { get; set; }

    /// <summary>Found at a start.</summary>
    internal bool Recovered { get; set; }

    /// <summary>Ready has been said: only its manager may end it.</summary>
    internal bool IsReady => Image is not null;
}

/// <summary>
/// An atomic action at this Server: its branches, its locks, and its updates, which the branches share (SEM-11). The
/// branch that is prepared first promises all of them; with it the action's work here is closed (SEM-8).
/// </summary>
internal sealed class StoreAction(AtomicActionId id)
{
    private readonly Dictionary<string, FileUpdate> _updates = new(FileName.Comparer);
    private Task _lastOrder = Task.CompletedTask;
    private int _requests;
    private Refusal? _doomed;

    /// <summary>Guards everything but the disk work of orders.</summary>
    internal Lock Gate { get; } = new();

    /// <summary>The action's name.</summary>
    internal AtomicActionId Id { get; } = id;

    /// <summary>Its locks.</summary>
    internal LockOwner Owner { get; } = new(id);

    /// <summary>Its live branches.</summary>
    internal Dictionary<BranchId, StoreBranch> Branches { get; } = [];

    /// <summary>A branch has been prepared: no more requests.</summary>
    internal bool Closed { get; set; }

    /// <summary>Its last branch has ended, and the store has let go of it.</summary>
    internal bool Removed { get; set; }

    /// <summary>Octets of content in its updates.</summary>
    internal long Octets { get; private set; }

    /// <summary>Octets of memory that they take.</summary>
    internal long Held { get; private set; }

    /// <summary>Why it can only be rolled back; null while it can be committed.</summary>
    internal Refusal? Doomed
    {
        get
        {
            lock (Gate)
            {
                return _doomed;
            }
        }
    }

    /// <summary>Carries out an order of the manager, after the earlier ones and their disk work.</summary>
    internal async Task<BranchAnswer> InTurnAsync(Func<Task<BranchAnswer>> order)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await Interlocked.Exchange(ref _lastOrder, done.Task).ConfigureAwait(true);
        try
        {
            return await order().ConfigureAwait(true);
        }
        finally
        {
            done.SetResult();
        }
    }

    /// <summary>A request begins; each begun one ends with <see cref="EndRequest"/>.</summary>
    internal void BeginRequest()
    {
        lock (Gate)
        {
            CheckOpen();
            _requests++;
        }
    }

    /// <summary>A request has been answered.</summary>
    internal void EndRequest()
    {
        lock (Gate)
        {
            _requests--;
        }
    }

    /// <summary>Does the work of a request, its file being locked.</summary>
    internal FilesReply Serve(FilesRequest request, LockedFile file, MemoryBudget budget)
    {
        lock (Gate)
        {
            CheckOpen();
            if (request.Operation is ReadFile read)
            {
                return FileReader.Read(request.Reference, read, file, _updates.GetValueOrDefault(file.Path.Text));
            }

            FileUpdate update = UpdateFor(file);
            long counted = update.CountedAfter(request);
            CheckLimit(file, counted - update.Counted);
            int sums = request.Operation is ReplaceFile or DeleteFile ? update.SumOctets : update.Held - update.Counted;
            Change([update], counted + sums, budget, () => update.Do(request));
            return new FilesReply(request.Reference, update.Exists, update.Length, default);
        }
    }

    /// <summary>Moves a file, both paths being locked.</summary>
    internal FilesReply Move(FilesRequest request, LockedFile file, LockedFile target, MemoryBudget budget)
    {
        lock (Gate)
        {
            CheckOpen();
            FileUpdate from = UpdateFor(file), to = UpdateFor(target);
            Change([from, to], from.Counted + from.SumOctets + to.SumOctets, budget, () => from.MoveTo(to));
            return new FilesReply(request.Reference, false, 0, default);
        }
    }

    /// <summary>The action's change of a file, or null. It holds the exclusive lock of such a file.</summary>
    internal FileUpdate? UpdateOf(string path)
    {
        lock (Gate)
        {
            return _updates.GetValueOrDefault(path);
        }
    }

    /// <summary>The action can only be rolled back; its updates are forgotten.</summary>
    internal void Doom(Refusal why, MemoryBudget budget)
    {
        lock (Gate)
        {
            _doomed ??= why;
            DropUpdates(budget);
        }
    }

    /// <summary>Closes the action for requests, and hands its updates to the branch that is being prepared.</summary>
    internal List<FileUpdate> Close()
    {
        lock (Gate)
        {
            if (_doomed is not null)
            {
                throw new StoreRefusedException(_doomed);
            }

            if (_requests > 0)
            {
                throw new StoreRefusedException(
                    RefusalCode.WrongState,
                    $"{_requests} requests of transaction {Id} are still in progress: await them before you commit.");
            }

            if (_updates.Values.FirstOrDefault(update => update.IsCut) is { } cut)
            {
                throw new StoreRefusedException(
                    RefusalCode.Resource,
                    $"A large write to '{cut.Path}' was cut short, so the file is half written. After such an error, "
                    + "replace or delete the file, or roll back.");
            }

            Closed = true;
            List<FileUpdate> updates = [.. _updates.Values];
            _updates.Clear();
            return updates;
        }
    }

    /// <summary>Frees what the updates took of the Server's memory.</summary>
    internal void DropUpdates(MemoryBudget budget)
    {
        lock (Gate)
        {
            _updates.Clear();
            budget.Take(-Held);
            Octets = Held = 0;
        }
    }

    private void CheckOpen()
    {
        if (_doomed is not null)
        {
            throw new StoreRefusedException(_doomed);
        }

        if (Closed || Removed)
        {
            throw new StoreRefusedException(
                RefusalCode.WrongState,
                $"Transaction {Id} is being ended at this Server: begin a new transaction for more work.");
        }
    }

    private FileUpdate UpdateFor(LockedFile file) =>
        _updates.GetValueOrDefault(file.Path.Text) ?? new FileUpdate(file.Path, file.File);

    /// <summary>The memory that the updates will hold is taken before there is more to put into it.</summary>
    private void Change(FileUpdate[] updates, long held, MemoryBudget budget, Action change)
    {
        long before = updates.Sum(one => one.Held), counted = updates.Sum(one => one.Counted);
        long taken = Math.Max(0, held - before);
        budget.Take(taken);
        try
        {
            change();
            Array.ForEach(updates, one => _updates[one.Path.Text] = one);
        }
        finally
        {
            long more = updates.Sum(one => one.Held) - before;
            budget.Take(more - taken);
            Held += more;
            Octets += updates.Sum(one => one.Counted) - counted;
        }
    }

    private void CheckLimit(LockedFile file, long more)
    {
        if (more > 0 && Octets + more > FileLimits.BranchOctetsMax)
        {
            throw new StoreRefusedException(
                RefusalCode.Limit,
                $"With this change of '{file.Path}', transaction {Id} would write more than "
                + $"{FileLimits.BranchOctetsMax} bytes at this Server: split it into several.");
        }
    }
}
