using Ccr.Messaging;

namespace Ccr.ApplicationSimulation.World;

/// <summary>
/// What all replicas send to. It fails and loses replies. One of its destinations is also slow, down or silent at
/// times. In an ordinary run it answers "try later" seven times to the first message.
/// </summary>
internal sealed class Broker(Deployment world)
{
    private const string Reliable = "queue", Unreliable = "webhook";

    private int _delaysLeft =
        world.Plan is { Scenario: Scenario.Ordinary, Trap: Trap.None, Services: null, Replication: null } ? 7 : 0;

    private string? _delayedId;
    private long _troubleUntilUs;
    private bool _isSilent;

    /// <summary>The pauses after its remaining answers of "try later", which double from one second.</summary>
    public long DelaysUs => (128 - (128 >> _delaysLeft)) * 1_000_000L;

    private Random Random => world.Random;

    public static OutboxMessage MessageOf(long row, string? key) =>
        new(row % 3 == 0 ? Unreliable : Reliable, BitConverter.GetBytes(row))
        {
            Key = key,
            Type = row % 4 == 0 ? "event" : null,
        };

    public async Task<IReadOnlyList<RejectedMessage>> TakeAsync(
        string replica, IReadOnlyList<OutboxMessage> messages, CancellationToken cancel)
    {
        await Deployment.PauseAsync(Random.Seconds(0, 0.01));
        if (world is { HasFaults: true, Plan.Services: null } && messages.Any(one => one.Destination == Unreliable))
        {
            await MakeTroubleAsync(cancel);
        }

        bool fails = world.HasFaults && Random.Chance(0.15), isLost = fails && Random.Chance(0.5);
        _delayedId ??= messages[0].Id;
        OutboxMessage? delayed = messages.FirstOrDefault(one => one.Id == _delayedId && _delaysLeft > 0);
        foreach (OutboxMessage message in isLost ? [] : messages.Where(one => !ReferenceEquals(one, delayed)))
        {
            long row = BitConverter.ToInt64(message.Body.Span);
            world.Transcript.Event(replica, "message delivered", $"attempt {row}");
            world.Ledger.Delivered(row);
        }

        _delaysLeft -= delayed is null || fails ? 0 : 1;
        return fails ? throw new IOException("The broker does not answer.")
            : delayed is null ? [] : [new RejectedMessage(delayed, "The queue is full.") { TryLater = true }];
    }

    private async Task MakeTroubleAsync(CancellationToken cancel)
    {
        if (world.Scheduler.NowUs >= _troubleUntilUs && Random.Chance(0.25))
        {
            (_troubleUntilUs, _isSilent) = (world.Scheduler.NowUs + Random.Seconds(1, 20), Random.Chance(0.3));
            world.Transcript.Count(_isSilent ? "silent destination" : "failing destination");
        }

        if (world.Scheduler.NowUs < _troubleUntilUs)
        {
            await (_isSilent ? new TaskCompletionSource().Task.WaitAsync(cancel) : Task.CompletedTask);
            throw new IOException("The destination is down.");
        }

        await Deployment.PauseAsync(Random.Chance(0.3) ? Random.Seconds(0.3, 1.5) : 1);
    }
}
