using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;

namespace Ccr.Resources.Files.Store;

/// <summary>Outcomes that are kept, and what is answered when an order is repeated.</summary>
internal sealed partial class FileStore
{
    private async Task<BranchAnswer> ApplyDecidedAsync(StoreAction action, RedoImage image, bool recovered)
    {
        ApplyResult result = await _applier.ApplyAsync(image, action.Owner, recovered).ConfigureAwait(true);
        DoneOutcome outcome = result.Damages.Count > 0 ? DoneOutcome.Mix : DoneOutcome.Committed;
        string text = result.Damages.Count > 0 ? DamageText(result) : "";
        return await EndKeptAsync(action, new KeptOutcome(image.Key, image.Promised, true, outcome, text))
            .ConfigureAwait(true);
    }

    private Task<BranchAnswer> EndDamagedAsync(StoreAction action, RedoImage image, DoneOutcome outcome, string text)
    {
        _options.Logger.FilesWarning($"{image.Key}: {text}");
        return EndKeptAsync(action, new KeptOutcome(image.Key, image.Promised, false, outcome, text));
    }

    private async Task<BranchAnswer> EndKeptAsync(StoreAction action, KeptOutcome outcome)
    {
        await _records.KeepOutcomeAsync(outcome).ConfigureAwait(true);
        lock (_gate)
        {
            _outcomes[outcome.Key] = outcome;
        }

        End(action, outcome.Key.Branch, outcome.Outcome);
        return new BranchAnswer(AnswerKind.Done, outcome.Outcome, outcome.Text);
    }

    private KeptOutcome? KeptOf(BranchKey key)
    {
        lock (_gate)
        {
            return _outcomes.GetValueOrDefault(key);
        }
    }

    /// <summary>
    /// Commit for a branch that is not here. Only a prepared branch is ordered to commit, and an image goes only when
    /// its branch has ended: so it was committed, and the answer was lost.
    /// </summary>
    private BranchAnswer CommittedBefore(BranchKey key)
    {
        if (KeptOf(key) is { } kept)
        {
            return new BranchAnswer(AnswerKind.Done, kept.Outcome, kept.Text);
        }

        if (_ended.Find(key) is { } ended)
        {
            return ended == DoneOutcome.RolledBack
                ? BranchAnswer.Refused(RefusalCode.WrongState, $"The {key} was rolled back: it cannot be committed.")
                : BranchAnswer.Committed;
        }

        bool damaged = _last is null || _records.MayHaveLost(key);
        return damaged
            ? new BranchAnswer(
                AnswerKind.Done,
                DoneOutcome.Hazard,
                $"The redo image of {key} is lost; whether it was applied is unknown.")
            : BranchAnswer.Committed;
    }

    /// <summary>Rollback or one-phase for a branch that is not here: as it ended, or rolled back.</summary>
    private BranchAnswer EndedBefore(BranchKey key) => KeptOf(key) is { } kept
        ? new BranchAnswer(AnswerKind.Done, kept.Outcome, kept.Text)
        : new BranchAnswer(AnswerKind.Done, _ended.Find(key) ?? DoneOutcome.RolledBack);

    private static string DamageText(ApplyResult result) =>
        $"{result.Applied} files were updated. {string.Join(' ', result.Damages)}";
}
