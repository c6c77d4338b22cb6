using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>A part's side of cuts and restarts: at each step it tells the home, and waits for its word.</summary>
internal sealed class PartParty(HomeLine line, string homeServer, TimeProvider time) : IParts
{
    private static readonly TimeSpan WordPatience = TimeSpan.FromSeconds(5);

    private Meeting? _meeting;

    /// <summary>Ends when the processes that were told to go can be asked for a checkpoint, or are gone.</summary>
    internal Task IsUp { get; set; } = Task.CompletedTask;

    public IReadOnlyList<string> Addresses => [];

    /// <summary>The home's word comes another way than the manager's.</summary>
    public async Task<Refusal?> BeginAsync(BranchContext branch, CancellationToken cancellation)
    {
        for (long began = time.GetTimestamp(); line.MeetingOf(branch.Action) is null;)
        {
            if (time.GetElapsedTime(began) >= WordPatience)
            {
                return new Refusal(
                    RefusalCode.NotPermitted,
                    $"The part on {line.State.Node} takes checkpoints with its whole group: ask {homeServer}.");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(1), time, cancellation).ConfigureAwait(false);
        }

        return null;
    }

    public void Refuse(AtomicActionId action, string why) => line.MeetingOf(action)?.Refuse(why);

    public async Task<Taken> TakeAsync(BranchContext branch, Func<Task<Taken>> take, CancellationToken cancellation)
    {
        Meeting meeting = _meeting = line.MeetingOf(branch.Action)
            ?? throw new CheckpointFailedException($"The group has gone on without {branch.Action}.");
        Taken taken = await meeting.HoldAsync(branch, async () =>
        {
            await IsUp.WaitAsync(PartLimits.Patience, time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await take().ConfigureAwait(false);
        }).ConfigureAwait(false);
        if (meeting.IsBacked)
        {
            PartBackup backup = line.Backup ?? throw new CheckpointFailedException("The part knows of no backup.");
            await backup.BringAsync(branch, meeting, taken, cancellation).ConfigureAwait(false);
        }

        return taken;
    }

    public Task WillingAsync(CancellationToken cancellation) => PassAsync(CutStep.Willing, cancellation);

    public async Task StandAsync(long number, CancellationToken cancellation)
    {
        await (line.Carrier?.DrainAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        await PassAsync(CutStep.Standing, cancellation).ConfigureAwait(false);
    }

    public Task SavedAsync(CancellationToken cancellation) => PassAsync(CutStep.Saved, cancellation);

    public Task StoredAsync(long number, CancellationToken cancellation) => PassAsync(CutStep.Stored, cancellation);

    public void GiveUp(string why) => _meeting!.GiveUp(why);

    public Task RestartAsync(long number, bool isChosen, CancellationToken cancellation) => Task.CompletedTask;

    public async Task BuiltAsync(CancellationToken cancellation)
    {
        await line.Carrier!.Arrived.WaitAsync(cancellation).ConfigureAwait(false);
        await AwaitGoAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Says that the part is built, and waits until it may run.</summary>
    /// <exception cref="CheckpointFailedException">It may not.</exception>
    internal async Task AwaitGoAsync(CancellationToken cancellation)
    {
        line.State = line.State with { Condition = PartCondition.Built };
        PartsMessage? word = await line.Words.ReadAsync(cancellation).ConfigureAwait(false);
        if (word is not PartOrder { Verb: PartVerb.Go })
        {
            throw new CheckpointFailedException((word as PartOrder)?.Reason ?? $"The link to {homeServer} is lost.");
        }

        line.State = line.State with { Condition = PartCondition.Running };
        line.Carrier!.Start();
    }

    /// <summary><see cref="GroupPart"/> sees to that, and to the line.</summary>
    public Task EndAsync(int exitCode) => Task.CompletedTask;

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private Task PassAsync(CutStep step, CancellationToken cancellation)
    {
        _meeting!.Tell(step);
        return _meeting.AwaitAsync(step, cancellation);
    }
}
