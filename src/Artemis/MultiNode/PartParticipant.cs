using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// The participant for the home in the checkpoint server of a part. At each step of a checkpoint or a restart, it
/// reports to the home, and waits for its answer.
/// </summary>
internal sealed class PartParticipant(HomeClient line, string homeServer, TimeProvider time) : ICheckpointParticipant
{
    private static readonly TimeSpan AnnouncementTimeout = TimeSpan.FromSeconds(5);

    private CheckpointBarrier? _barrier;

    /// <summary>Completes when the launched processes can be asked for a checkpoint, or have ended.</summary>
    internal Task IsUp { get; set; } = Task.CompletedTask;

    public bool JoinsPause => true;

    /// <summary>
    /// Waits for the home's announcement of the transaction, which travels separately from the manager's Begin.
    /// </summary>
    public async Task<Refusal?> AddPartBranchesAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (!await Poll.UntilAsync(
            () => line.BarrierOf(branch.Action) is not null, AnnouncementTimeout, TimeSpan.FromMilliseconds(1), time,
            cancellation).ConfigureAwait(false))
        {
            return new Refusal(
                RefusalCode.NotPermitted,
                $"The part on {line.State.Node} takes checkpoints only with its whole group. Request them from "
                + $"{homeServer}.");
        }

        return null;
    }

    public void Rejected(AtomicActionId action, string why) => line.BarrierOf(action)?.Refuse(why);

    public async Task<StoredCheckpoint> TakeAsync(
        BranchContext branch, Func<Task<StoredCheckpoint>> take, CancellationToken cancellation)
    {
        CheckpointBarrier barrier = _barrier = line.BarrierOf(branch.Action)
            ?? throw new CheckpointFailedException($"The group has abandoned {branch.Action}.");
        StoredCheckpoint taken = await barrier.HoldAsync(branch, async () =>
        {
            await IsUp.WaitAsync(PartLimits.StepTimeout, time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await take().ConfigureAwait(false);
        }).ConfigureAwait(false);
        if (barrier.IsBacked)
        {
            PartBackup backup = line.Backup
                ?? throw new CheckpointFailedException("The part has no backup configured.");
            await backup.SendAsync(branch, barrier, taken, cancellation).ConfigureAwait(false);
        }

        return taken;
    }

    public Task PausingAsync(CancellationToken cancellation) => PassAsync(CutStep.Willing, cancellation);

    public async Task PausedAsync(long number, CancellationToken cancellation)
    {
        await (line.Forwarder?.DrainAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        await PassAsync(CutStep.Standing, cancellation).ConfigureAwait(false);
    }

    public Task ChannelsSavedAsync(CancellationToken cancellation) => PassAsync(CutStep.Saved, cancellation);

    public Task StoredAsync(long number, CancellationToken cancellation) => PassAsync(CutStep.Stored, cancellation);

    public void AttemptFailed(string why) => _barrier!.GiveUp(why);

    public async Task RestoredAsync(CancellationToken cancellation)
    {
        await line.Forwarder!.Arrived.WaitAsync(cancellation).ConfigureAwait(false);
        await AwaitGoAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Reports that the part is restored, and waits until it may run.</summary>
    /// <exception cref="CheckpointFailedException">It may not.</exception>
    internal async Task AwaitGoAsync(CancellationToken cancellation)
    {
        line.State = line.State with { Condition = PartCondition.Built };
        PartsMessage? message = await line.Orders.TakeAsync(cancellation).ConfigureAwait(false);
        if (message is not PartOrder { Verb: PartVerb.Go })
        {
            throw new CheckpointFailedException((message as PartOrder)?.Reason ?? $"The link to {homeServer} is lost.");
        }

        line.State = line.State with { Condition = PartCondition.Running };
        line.Forwarder!.Start();
    }

    private Task PassAsync(CutStep step, CancellationToken cancellation)
    {
        _barrier!.Tell(step);
        return _barrier.AwaitAsync(step, cancellation);
    }
}
