using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Redo;

namespace Ccr.Resources.Files.Store;

/// <summary>The manager's orders.</summary>
internal sealed partial class FileStore
{
    /// <summary>
    /// Asks whether the branch can be committed. Ready means: its image is forced, and no crash can take it away.
    /// A refusal ends the branch.
    /// </summary>
    internal BranchAnswer Prepare(AtomicActionId actionId, BranchId branch, ManagerIdentity manager)
    {
        BranchKey key = new(actionId, branch);
        return WithBranch(key, NotBegun, (action, found) => found.IsReady
            ? BranchAnswer.Refused(RefusalCode.WrongState, $"The {key} is already prepared.")
            : PrepareActive(action, found, new RedoImage(key, manager, false, [])));
    }

    /// <summary>Commits a prepared branch; all its updates are visible at once to those who lock.</summary>
    internal BranchAnswer Commit(AtomicActionId actionId, BranchId branch, ManagerIdentity manager)
    {
        BranchKey key = new(actionId, branch);
        return WithBranch(key, CommittedBefore, (action, found) => !found.IsReady
            ? BranchAnswer.Refused(RefusalCode.WrongState, $"The {key} has not been prepared: it cannot be committed.")
            : NotMine(found, manager) ?? CommitReady(action, found));
    }

    /// <summary>Decides alone (SEM-5): one forced write holds the updates and the decision.</summary>
    internal BranchAnswer CommitOnePhase(AtomicActionId actionId, BranchId branch, ManagerIdentity manager)
    {
        BranchKey key = new(actionId, branch);
        return WithBranch(key, EndedBefore, (action, found) => found.IsReady
            ? BranchAnswer.Refused(RefusalCode.WrongState, $"The {key} is prepared: order commit or rollback.")
            : CommitActive(action, found, new RedoImage(key, manager, true, [])));
    }

    /// <summary>Forgets a branch's updates. One that is not prepared may be rolled back for any reason.</summary>
    internal BranchAnswer Rollback(AtomicActionId actionId, BranchId branch, ManagerIdentity manager)
    {
        BranchKey key = new(actionId, branch);
        return WithBranch(key, EndedBefore, (action, found) =>
        {
            if (found.IsReady && NotMine(found, manager) is { } notMine)
            {
                return notMine;
            }

            Doom(action, new Refusal(RefusalCode.Asked, $"Transaction {actionId} is rolled back."));
            if (found.IsReady)
            {
                Forget(action, found.Image!);
            }

            End(action, branch, DoneOutcome.RolledBack);
            return BranchAnswer.RolledBack;
        });
    }

    /// <summary>The manager has noted a kept outcome: it need not be kept any longer.</summary>
    /// <returns>False when there was none.</returns>
    internal bool ForgetBranch(AtomicActionId actionId, BranchId branch)
    {
        BranchKey key = new(actionId, branch);
        lock (_gate)
        {
            bool kept = _outcomes.Remove(key);
            if (kept)
            {
                Try(() => _state.RemoveOutcome(key));
            }

            return kept;
        }
    }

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

    private BranchAnswer WithBranch(
        BranchKey key, Func<BranchKey, BranchAnswer> unknown, Func<StoreAction, StoreBranch, BranchAnswer> act)
    {
        if (FindAction(key.Action) is { } action)
        {
            lock (action.Orders)
            {
                StoreBranch? found;
                lock (action.Gate)
                {
                    found = action.Branches.GetValueOrDefault(key.Branch);
                }

                if (found is not null)
                {
                    return _failed != 0 ? BranchAnswer.Silent : act(action, found);
                }
            }
        }

        return _failed != 0 ? BranchAnswer.Silent : unknown(key);
    }

    private BranchAnswer PrepareActive(StoreAction action, StoreBranch branch, RedoImage image)
    {
        try
        {
            image = BuildImage(action, image);
            if (image.Entries.Count == 0)
            {
                End(action, branch.Id, DoneOutcome.RolledBack); // a rollback may cross this answer, a commit cannot
                return BranchAnswer.NoChange;
            }

            _state.WriteImage(image, () => _applier.Reserve(image, action.Owner));
            branch.Image = image;
            _locks.MarkInDoubt(action.Owner);
            return BranchAnswer.Ready;
        }
        catch (StoreRefusedException refused)
        {
            return RefusePrepare(action, branch, image, refused.Refusal);
        }
        catch (Exception failure) when (IsFailure(failure))
        {
            return RefusePrepare(action, branch, image, RefusalOf(failure));
        }
    }

    private RedoImage BuildImage(StoreAction action, RedoImage head) =>
        _newFolders.Join(RedoBuilder.Build(head, action.Close(), action.Owner, _root));

    private BranchAnswer RefusePrepare(StoreAction action, StoreBranch branch, RedoImage image, Refusal refusal)
    {
        // An image that cannot be removed is found at the next start, and rolled back by its manager then.
        Forget(action, image);
        Doom(action, refusal);
        End(action, branch.Id, DoneOutcome.RolledBack);
        return BranchAnswer.Refused(refusal);
    }

    private void Forget(StoreAction action, RedoImage image)
    {
        Try(() => _applier.Unreserve(image, action.Owner));
        Try(() => _state.RemoveImage(image.Key));
    }

    private BranchAnswer CommitReady(StoreAction action, StoreBranch branch)
    {
        BranchKey key = branch.Image!.Key;
        try
        {
            RedoImage? whole = branch.Recovered ? _state.LoadImage(key) : branch.Image;
            if (whole is null)
            {
                return EndDamaged(action, new KeptOutcome(
                    key, branch.Image.Promised, false, DoneOutcome.Hazard,
                    $"The redo image of {key} is damaged; its files were left as they are."));
            }

            ApplyResult result = _applier.Apply(whole, action.Owner, branch.Recovered);
            if (result.Damages.Count > 0)
            {
                return EndDamaged(action, new KeptOutcome(
                    key, whole.Promised, false, DoneOutcome.Mix, DamageText(result)));
            }

            RemoveApplied(key);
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

    private BranchAnswer CommitActive(StoreAction action, StoreBranch branch, RedoImage image)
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
            _state.WriteImage(image, () => _applier.Reserve(image, action.Owner));
            decided = true;
            return ApplyDecided(action, image, recovered: false);
        }
        catch (Exception failure) when (failure is StoreRefusedException || IsFailure(failure))
        {
            string why = failure is StoreRefusedException ? failure.Message : RefusalOf(failure).Text;
            if (decided || (written && (failure is ForceFailedException || !Undecide(action, image))))
            {
                Fail($"It is unknown whether {image.Key} is committed: {why} The next start resolves it.");
                return BranchAnswer.Silent;
            }

            return RefuseOnePhase(action, branch, why);
        }
    }

    /// <summary>Takes a decision back that was never forced; false when it cannot be known to be gone.</summary>
    private bool Undecide(StoreAction action, RedoImage image)
    {
        try
        {
            _state.RemoveImage(image.Key);
            _state.Names.Force();
            _applier.Unreserve(image, action.Owner);
            return true;
        }
        catch (IOException failure)
        {
            _options.Warn(failure.Message);
            return false;
        }
    }

    private BranchAnswer RefuseOnePhase(StoreAction action, StoreBranch branch, string why)
    {
        End(action, branch.Id, DoneOutcome.RolledBack);
        return BranchAnswer.RolledBack with { Text = why };
    }

    private void RemoveApplied(BranchKey key)
    {
        _state.RemoveImage(key);
        _options.Fault(FaultPoint.ImageRemoved);
        _state.Names.Force();
        _options.Fault(FaultPoint.RemovalForced);
    }

    private void Try(Action tidying)
    {
        try
        {
            tidying();
        }
        catch (IOException failure)
        {
            _options.Warn(failure.Message);
        }
    }
}
