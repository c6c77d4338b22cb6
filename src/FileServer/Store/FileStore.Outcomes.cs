using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;

namespace Ccr.Resources.Files.Store;

/// <summary>Outcomes that are kept, and what is answered when an order is repeated.</summary>
internal sealed partial class FileStore
{
    private Task<ApplyResult> ApplyAsync(StoreAction action, RedoImage image, bool recovered) => _applier.ApplyAsync(
        image, action.Owner, recovered, _records.OwnUntilNs(image), () => _records.Begin(image, recovered));

    private async Task<BranchAnswer> ApplyDecidedAsync(StoreAction action, RedoImage image, bool recovered)
    {
        ApplyResult result = await ApplyAsync(action, image, recovered).ConfigureAwait(true);
        return await (result.Damages.Count > 0
            ? EndMixedAsync(action, image, result)
            : EndKeptAsync(action, image, DoneOutcome.Committed, "")).ConfigureAwait(true);
    }

    private Task<BranchAnswer> EndMixedAsync(StoreAction action, RedoImage image, ApplyResult result) => EndKeptAsync(
        action, image, DoneOutcome.Mix,
        $"{image.Entries.Count - result.Damages.Count} files were updated. "
        + $"{string.Join(' ', result.Damages.Select(one => one.Text))} {KeptOutcome.Remedy}",
        image with { Entries = [.. result.Damages.Select(one => one.Entry)] });

    private Task<BranchAnswer> EndUnreadableAsync(StoreAction action, RedoImage head) => EndKeptAsync(
        action, head, DoneOutcome.Hazard, $"The redo image of {head.Key} is damaged; its files may be half changed.");

    private async Task<BranchAnswer> EndKeptAsync(
        StoreAction action, RedoImage image, DoneOutcome ended, string text, RedoImage? unapplied = null)
    {
        if (ended != DoneOutcome.Committed)
        {
            _options.Logger.FilesWarning($"{image.Key}: {text}");
        }

        KeptOutcome outcome = new(image.Key, image.Promised, image.Decided, ended, text);
        await _records.KeepOutcomeAsync(outcome, unapplied).ConfigureAwait(true);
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
    /// its branch has ended. So if the journal has had that image, it was committed, and the answer was lost.
    /// </summary>
    private BranchAnswer CommittedBefore(BranchKey key, JournalPosition? prepared)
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

        return _records.ProvesEnd(key, prepared) ? BranchAnswer.Committed : new BranchAnswer(
            AnswerKind.Done,
            DoneOutcome.Hazard,
            $"The redo image of {key} is lost; whether it was applied is unknown. The journal was damaged, lost or put "
            + "back from a copy.");
    }

    /// <summary>
    /// Rollback for a branch that is not here. Only an order to commit applies a prepared image, so a lost one has
    /// changed nothing. The manager judges a lost one-phase decision by <see cref="Starts"/>.
    /// </summary>
    private BranchAnswer EndedBefore(BranchKey key) => KeptOf(key) is { } kept
        ? new BranchAnswer(AnswerKind.Done, kept.Outcome, kept.Text)
        : new BranchAnswer(AnswerKind.Done, _ended.Find(key) ?? DoneOutcome.RolledBack);
}
