using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// SEM-21: a restart waits while a checkpoint is in doubt. One that a lost node was deciding, and to which nothing else
/// belongs, is rolled back by hand.
/// </summary>
internal sealed class DoubtSettling(CheckpointServerOptions options, GroupStore store, RestartRequest request)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan QuickLook = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan OwnerPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan AskAgain = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan TellEvery = TimeSpan.FromSeconds(5);

    private long _rolledBack; // the checkpoint's number
    private string _failure = "";
    private DateTimeOffset _askAt;
    private DateTimeOffset _tellAt;

    private DateTimeOffset Now => options.Time.GetUtcNow();

    internal async Task RunAsync(CancellationToken cancellation)
    {
        _askAt = request.IsTakeOver ? Now : Now + OwnerPatience;
        while (store.Read(state => state.Doubtful.FirstOrDefault()) is { } doubtful)
        {
            if (Now >= _askAt && doubtful.Number != _rolledBack && doubtful.Number == options.Folder.Alone
                && doubtful.Action!.Owner.Node != NodeName.Parse(options.Node) && request.RollBack is { } rollBack)
            {
                await RollBackAsync(doubtful, rollBack, cancellation).ConfigureAwait(false);
            }

            if (Now >= _tellAt)
            {
                _tellAt = Now + TellEvery;
                request.Tell(
                    $"Checkpoint {doubtful.Number} of {doubtful.Action} is in doubt: waiting for the manager "
                    + $"{doubtful.Manager!.Node}, to which it was promised.{_failure}"
                    + IfOwnerIsGone(doubtful.Action!));
            }

            bool isAsked = _rolledBack > 0 || _failure.Length > 0;
            await Task.Delay(isAsked ? QuickLook : Look, options.Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// The manager may have the decision already, may not have promised yet itself, or may be starting: the
    /// checkpoint's state tells how it ends, and no failure here does.
    /// </summary>
    private async Task RollBackAsync(
        CheckpointRecord doubtful, Func<AtomicActionId, CancellationToken, Task> rollBack,
        CancellationToken cancellation)
    {
        _tellAt = _failure.Length > 0 ? _tellAt : Now + TellEvery; // the user is asked only if this does not help
        try
        {
            await rollBack(doubtful.Action!, cancellation).ConfigureAwait(false);
        }
        catch (Exception failed) when (!cancellation.IsCancellationRequested)
        {
            (_failure, _askAt) = ($" It could not be rolled back: {failed.Message}", Now + AskAgain);
            return;
        }

        (_rolledBack, _failure) = (doubtful.Number, "");
        request.Tell(
            $"Checkpoint {doubtful.Number} was promised when {doubtful.Action!.Owner.Node} was lost, and nothing else "
            + "belongs to it: it is rolled back.");
    }

    /// <summary>What only the node of the action's owner can tell is never told when that is gone for good.</summary>
    private string IfOwnerIsGone(AtomicActionId action) =>
        action.Owner.Node is { } owner && owner.Value != options.Node && options.Settings.Node is { } data
            ? $" {owner} decides. If that node is gone for good: ccrctl --data {ShellWord.Quoted(data)} resolve "
                + $"{action} --rollback"
            : "";
}
