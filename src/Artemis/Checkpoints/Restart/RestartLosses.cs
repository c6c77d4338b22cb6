using Ccr.Artemis.Checkpoints.Status;
using Ccr.Artemis.Storage;

namespace Ccr.Artemis;

/// <summary>
/// Finds what a restart would lose, or would leave at another time than the program's memory. The restart is refused
/// for that, unless it is a failover or the operator accepts the loss.
/// </summary>
internal sealed class RestartLosses(CheckpointServerOptions options, RestartRequest request)
{
    internal const string Flag = "--accept-loss";

    private readonly UncoveredPaths _uncovered = new(options.Folder, options.Settings);

    /// <summary>Call it before anything is modified.</summary>
    /// <exception cref="CheckpointFailedException">There is a loss that nobody has accepted.</exception>
    internal void Check(CheckpointImage image, SegmentStore segments, byte[] head)
    {
        GroupFolder folder = options.Folder;
        long sinceNs = (long)new SlabView(head).Head.MonotonicNs;
        List<string> losses = [.. LostInput.Find(head, folder, _uncovered).Select(one => one.Text)];
        if (folder.UndoLog.BranchOf(image.Number) is { } branch)
        {
            losses.Add(
                $"An earlier restart went back to before checkpoint {image.Number}. Files that were closed at that "
                + $"checkpoint can only be restored to their state at checkpoint {branch.Number}.");
            sinceNs = branch.AtNs;
        }

        losses.AddRange(UncoveredWrites.Unrecorded(folder, _uncovered, sinceNs).Select(one => one.Text));
        if (request is not { WasStopped: true, At: null })
        {
            losses.AddRange(UncoveredWrites.InlineCalls(folder, _uncovered).Select(one => one.Text));
        }

        if (OutsideList.Of(image, segments) is { } saved && saved.History != OutsideList.Of(folder)?.History)
        {
            losses.AddRange(UncoveredWrites.Unreplicated(saved, _uncovered).Select(one => one.Text));
        }

        // 'restart' is an operator's decision for this one crash, and gets the warning. 'up' decides by itself.
        string[] repeated = request is not { WasStopped: true, At: null }
            && new OutsideConnections(folder, options.Settings).Obstacle is { } outside ? [outside.Text] : [];
        Require(options.Settings.OwnOptions is null ? losses : [.. losses, .. repeated], "Nothing was modified.");
        losses.AddRange(repeated);
        losses.ForEach(loss => request.Notices.Tell($"Warning: {loss}"));
    }

    /// <summary>Call it with the paths that could not be restored, while the restart can still be repeated.</summary>
    /// <exception cref="CheckpointFailedException">Nobody has accepted that.</exception>
    internal void CheckRestored(IEnumerable<string> failed)
    {
        if (failed.Where(path => !_uncovered.IsIgnored(path)).Distinct().ToArray() is [_, ..] paths)
        {
            Require(
                [$"The program would find {UncoveredPaths.Quoted(paths)} in another state than at the checkpoint. "
                    + "Remove the cause, or add the paths to --ignore."],
                "Other files may be restored already.");
        }
    }

    private void Require(List<string> losses, string state)
    {
        if (losses.Count > 0 && request.RefusesLoss)
        {
            throw new CheckpointFailedException(
                $"'{options.Folder.Name}' is not resumed. {string.Join(' ', losses)} {state} To resume it anyway, "
                + $"repeat the command with {Flag}.");
        }
    }
}
