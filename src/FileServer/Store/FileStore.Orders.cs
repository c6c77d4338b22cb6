using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;

namespace Ccr.Resources.Files.Store;

/// <summary>The manager's orders. They run on the disk threads, and return there after each wait.</summary>
internal sealed partial class FileStore
{
    /// <summary>
    /// Asks whether the branch can be committed. Ready means: its image is forced, and no crash can take it away.
    /// A refusal ends the branch.
    /// </summary>
    internal Task<BranchAnswer> PrepareAsync(AtomicActionId actionId, BranchId branch, ManagerIdentity manager)
    {
        BranchKey key = new(actionId, branch);
        return WithBranchAsync(key, NotBegun, (action, found) => found.IsReady
            ? WrongStateAsync($"The {key} is already prepared.")
            : PrepareActiveAsync(action, found, new RedoImage(key, manager, false, [])));
    }

    /// <summary>The record of a branch that has just voted, which its manager keeps (SEM-24).</summary>
    internal JournalPosition? PositionOf(AtomicActionId actionId, BranchId branch)
    {
        lock (_gate)
        {
            return _actions.GetValueOrDefault(actionId)?.Branches.GetValueOrDefault(branch)?.Prepared;
        }
    }

    /// <summary>Commits a prepared branch; all its updates are visible at once to those who lock.</summary>
    internal Task<BranchAnswer> CommitAsync(
        AtomicActionId actionId, BranchId branch, ManagerIdentity manager, JournalPosition? prepared = null)
    {
        BranchKey key = new(actionId, branch);
        return WithBranchAsync(key, _ => CommittedBefore(key, prepared), (action, found) => !found.IsReady
            ? WrongStateAsync($"The {key} has not been prepared: it cannot be committed.")
            : NotMine(found, manager) is { } notMine ? Task.FromResult(notMine) : CommitReadyAsync(action, found));
    }

    /// <summary>Decides alone (SEM-5): one forced write holds the updates and the decision.</summary>
    internal Task<BranchAnswer> CommitOnePhaseAsync(AtomicActionId actionId, BranchId branch, ManagerIdentity manager)
    {
        BranchKey key = new(actionId, branch);
        return WithBranchAsync(key, EndedBefore, (action, found) => found.IsReady
            ? WrongStateAsync($"The {key} is prepared: order commit or rollback.")
            : CommitActiveAsync(action, found, new RedoImage(key, manager, true, [])));
    }

    /// <summary>Forgets a branch's updates. One that is not prepared may be rolled back for any reason.</summary>
    internal Task<BranchAnswer> RollbackAsync(AtomicActionId actionId, BranchId branch, ManagerIdentity manager) =>
        WithBranchAsync(new BranchKey(actionId, branch), EndedBefore, async (action, found) =>
        {
            if (found.IsReady && NotMine(found, manager) is { } notMine)
            {
                return notMine;
            }

            Doom(action, new Refusal(RefusalCode.Asked, $"Transaction {actionId} is rolled back."));
            if (found.IsReady)
            {
                await ForgetAsync(action, found.Image!).ConfigureAwait(true);
            }

            End(action, branch, DoneOutcome.RolledBack);
            return BranchAnswer.RolledBack;
        });

    /// <summary>The manager has noted a kept outcome: it need not be kept any longer.</summary>
    /// <returns>False when there was none.</returns>
    internal Task<bool> ForgetBranchAsync(AtomicActionId actionId, BranchId branch) => _disk.RunAsync(() =>
    {
        BranchKey key = new(actionId, branch);
        lock (_gate)
        {
            bool kept = _outcomes.Remove(key);
            if (kept)
            {
                Try(() => _records.RemoveOutcome(key));
            }

            return Task.FromResult(kept);
        }
    });

    private static Task<BranchAnswer> WrongStateAsync(string text) =>
        Task.FromResult(BranchAnswer.Refused(RefusalCode.WrongState, text));

    private static BranchAnswer NotBegun(BranchKey key) => BranchAnswer.Refused(
        RefusalCode.NotBegun,
        $"This incarnation of the Server has not begun the {key}: its updates, if any, are lost.");

    /// <summary>Null when this manager is the one that the branch was promised to (SEM-3).</summary>
    private static BranchAnswer? NotMine(StoreBranch found, ManagerIdentity manager)
    {
        ManagerIdentity promised = found.Image!.Promised;
        bool same = promised.Node == manager.Node && promised.Log == manager.Log && promised.Epoch <= manager.Epoch;
        return same ? null : BranchAnswer.Refused(
            RefusalCode.NotMine, $"Branch {found.Id} was prepared for {promised}, not {manager}: it stays prepared.");
    }

    private Task<BranchAnswer> WithBranchAsync(
        BranchKey key, Func<BranchKey, BranchAnswer> unknown, Func<StoreAction, StoreBranch, Task<BranchAnswer>> act)
    {
        return _disk.RunAsync(
            () => FindAction(key.Action) is { } action ? action.InTurnAsync(() => ActAsync(action)) : UnknownAsync());

        Task<BranchAnswer> ActAsync(StoreAction action)
        {
            StoreBranch? found;
            lock (action.Gate)
            {
                found = action.Branches.GetValueOrDefault(key.Branch);
            }

            return found is null || _failed != 0 ? UnknownAsync() : act(action, found);
        }

        Task<BranchAnswer> UnknownAsync() => Task.FromResult(_failed != 0 ? BranchAnswer.Silent : unknown(key));
    }

    private async Task<BranchAnswer> PrepareActiveAsync(StoreAction action, StoreBranch branch, RedoImage image)
    {
        try
        {
            image = BuildImage(action, image);
            if (image.Entries.Count == 0)
            {
                End(action, branch.Id, DoneOutcome.RolledBack); // a rollback may cross this answer, a commit cannot
                return BranchAnswer.NoChange;
            }

            branch.Prepared = await _records.WriteImageAsync(image, _disk).ConfigureAwait(true);
            _applier.Reserve(image, action.Owner);
            branch.Image = image;
            _locks.MarkInDoubt(action.Owner);
            return BranchAnswer.Ready;
        }
        catch (Exception failure) when (failure is StoreRefusedException || IsFailure(failure))
        {
            Refusal refusal = (failure as StoreRefusedException)?.Refusal ?? RefusalOf(failure);
            await ForgetAsync(action, image).ConfigureAwait(true);
            Doom(action, refusal);
            End(action, branch.Id, DoneOutcome.RolledBack);
            return BranchAnswer.Refused(refusal);
        }
    }

    private RedoImage BuildImage(StoreAction action, RedoImage head) =>
        _newFolders.Join(RedoBuilder.Build(head, action.Close(), action.Owner, _root));

    /// <summary>
    /// An image that cannot be removed stops the Server, because no other may follow it for the same files. The next
    /// start finds it, and its manager rolls it back.
    /// </summary>
    private async Task ForgetAsync(StoreAction action, RedoImage image)
    {
        Try(() => _applier.Unreserve(image, action.Owner));
        try
        {
            await _records.RemoveImageAsync(image.Key).ConfigureAwait(true);
        }
        catch (IOException failure)
        {
            Fail($"The rollback of {image.Key} could not be completed: {failure.Message} The next start retries it.");
        }
    }

    private async Task<BranchAnswer> CommitReadyAsync(StoreAction action, StoreBranch branch)
    {
        BranchKey key = branch.Image!.Key;
        try
        {
            RedoImage? whole = branch.Recovered ? _records.LoadImage(key) : branch.Image;
            if (whole is null)
            {
                return await EndUnreadableAsync(action, branch.Image).ConfigureAwait(true);
            }

            ApplyResult result = await ApplyAsync(action, whole, branch.Recovered).ConfigureAwait(true);
            if (result.Damages.Count > 0)
            {
                return await EndMixedAsync(action, whole, result).ConfigureAwait(true);
            }

            await _records.RemoveImageAsync(key).ConfigureAwait(true);
            End(action, branch.Id, DoneOutcome.Committed);
            return BranchAnswer.Committed;
        }
        catch (Exception failure) when (IsFailure(failure))
        {
            string what = $"The commit of {key} could not be completed: {RefusalOf(failure).Text}";
            if (branch.Recovered && failure is not ForceFailedException)
            {
                // A new start would not help: the branch is held, its manager's order is repeated, all others go on.
                return BranchAnswer.Refused(RefusalCode.RetryLater, $"{what} Retrying.");
            }

            Fail($"{what} The next start retries it.");
            return BranchAnswer.Silent;
        }
    }

    private async Task<BranchAnswer> CommitActiveAsync(StoreAction action, StoreBranch branch, RedoImage image)
    {
        bool written = false, decided = false;
        try
        {
            image = BuildImage(action, image);
            if (image.Entries.Count == 0)
            {
                End(action, branch.Id, DoneOutcome.Committed);
                return BranchAnswer.Committed;
            }

            written = true;
            await _records.WriteImageAsync(image, _disk).ConfigureAwait(true);
            _applier.Reserve(image, action.Owner);
            decided = true;
            return await ApplyDecidedAsync(action, image, recovered: false).ConfigureAwait(true);
        }
        catch (Exception failure) when (failure is StoreRefusedException || IsFailure(failure))
        {
            string why = failure is StoreRefusedException ? failure.Message : RefusalOf(failure).Text;
            if (decided || failure is ForceFailedException
                || (written && !await TryUndecideAsync(action, image).ConfigureAwait(true)))
            {
                Fail($"It is unknown whether {image.Key} is committed: {why} The next start resolves it.");
                return BranchAnswer.Silent;
            }

            End(action, branch.Id, DoneOutcome.RolledBack);
            return BranchAnswer.RolledBack with { Text = why };
        }
    }

    /// <summary>Takes back a decision that nobody knows of; false when it cannot be known to be gone.</summary>
    private async Task<bool> TryUndecideAsync(StoreAction action, RedoImage image)
    {
        try
        {
            await _records.RemoveImageAsync(image.Key).ConfigureAwait(true);
            _applier.Unreserve(image, action.Owner);
            return true;
        }
        catch (IOException failure)
        {
            _options.Logger.FilesWarning(failure.Message);
            return false;
        }
    }

    private void Try(Action tidying)
    {
        try
        {
            tidying();
        }
        catch (IOException failure)
        {
            _options.Logger.FilesWarning(failure.Message);
        }
    }
}
