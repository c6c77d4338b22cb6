using Ccr.Artemis.Storage;
using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// The first step of <see cref="ProgramRestart"/>: waits while a checkpoint is in doubt (SEM-21). If a lost node was
/// deciding it and no other resource takes part, it is rolled back manually.
/// </summary>
internal sealed class InDoubtResolver(CheckpointServerOptions options, GroupStore store, RestartRequest request)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan QuickPollInterval = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan OwnerTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan AskAgain = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan TellEvery = TimeSpan.FromSeconds(5);

    private long _rolledBack; // the checkpoint's number
    private string _failure = "";
    private DateTimeOffset _askAt;
    private DateTimeOffset _tellAt;

    private DateTimeOffset Now => options.Time.GetUtcNow();

    internal async Task RunAsync(CancellationToken cancellation)
    {
        _askAt = request.IsTakeOver ? Now : Now + OwnerTimeout;
        while (store.Read(state => state.InDoubt.FirstOrDefault()) is { } doubtful)
        {
            if (Now >= _askAt && doubtful.Number != _rolledBack && doubtful.Number == options.Folder.Alone
                && doubtful.Action!.Owner.Node != NodeName.Parse(options.Node) && request.RollBack is { } rollBack)
            {
                await RollBackAsync(doubtful, rollBack, cancellation).ConfigureAwait(false);
            }

            if (Now >= _tellAt)
            {
                _tellAt = Now + TellEvery;
                request.Notices.Tell(
                    $"Checkpoint {doubtful.Number} of {doubtful.Action} is in doubt: waiting for the manager "
                    + $"{doubtful.Manager!.Node}, for which it was prepared.{_failure}"
                    + IfOwnerIsGone(doubtful.Action!));
            }

            bool isAsked = _rolledBack > 0 || _failure.Length > 0;
            await Task.Delay(isAsked ? QuickPollInterval : PollInterval, options.Time, cancellation)
                .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// The manager may already have the decision, may not be prepared itself yet, or may be starting. So a failure here
    /// means nothing: the checkpoint's state gives the outcome.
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
        request.Notices.Tell(
            $"Checkpoint {doubtful.Number} was in doubt when {doubtful.Action!.Owner.Node} was lost. No other resource "
            + "takes part in its transaction, so it is rolled back.");
    }

    /// <summary>
    /// Advice for the case that the owner's node, which alone knows the outcome, is permanently lost.
    /// </summary>
    private string IfOwnerIsGone(AtomicActionId action) =>
        action.Owner.Node is { } owner && owner.Value != options.Node && options.Settings.Node is { } data
            ? $" {owner} decides. If that node is permanently lost: ccrctl --data {ShellWord.Quoted(data)} resolve "
                + $"{action} --rollback"
            : "";
}
