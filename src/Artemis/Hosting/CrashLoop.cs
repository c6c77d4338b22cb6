using Ccr.Artemis.Checkpoints.Processes;
using Ccr.Artemis.Checkpoints.Server;
using Ccr.Artemis.Storage;
using Ccr.Common.Time;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// Finds out for 'artemis up' that a program's checkpoints lead to a crash again and again. The count is kept in the
/// group's directory, because a service manager restarts 'up' too.
/// </summary>
internal sealed partial class CrashLoop(GroupFolder folder, ILogger logger, TimeProvider time)
{
    /// <summary>How its errors begin, for <see cref="CheckpointServer.IsUrgent"/>.</summary>
    internal const string Prefix = "Crash loop: ";

    /// <summary>The cause may be a request that the door replays. Dropping it loses nothing acknowledged.</summary>
    private const int CrashesBeforeReset = 4;

    private const int DoublingsMax = 6;

    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan KilledSoon = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private (long At, long Number, int Crashes) _launch;
    private long? _earlier;

    internal bool IsDetected => folder.Crashes >= GroupFolder.CrashesMax;

    /// <summary>True if the program has also crashed in the single attempt of a later 'up'.</summary>
    internal bool HasFailedAgain => folder.Crashes > GroupFolder.CrashesMax;

    /// <summary>
    /// Delays the attempt of a later 'up', twice as long after each crash. A paired backup gets the time to take over.
    /// The group is not served meanwhile, so 'artemis reset' works, and ends the wait.
    /// </summary>
    internal async Task PauseAsync(ILogger notices, CancellationToken cancellation)
    {
        int doublings = Math.Clamp(folder.Exists ? folder.Crashes - GroupFolder.CrashesMax : -1, -1, DoublingsMax);
        if (doublings < 0 || folder.LastEnd is not null)
        {
            return;
        }

        TimeSpan pause = Pairing.Read(folder) is { Role: PairingRole.Primary }
            ? FirstPause * (1 << DoublingsMax)
            : FirstPause * (1 << doublings);
        TimeSpan left = pause - (time.GetUtcNow() - folder.LastCrashAt).Duration();
        if (left > FirstPause)
        {
            notices.Tell(
                $"The program of '{folder.Name}' keeps crashing. The next attempt is in {left.TotalSeconds:F0} s.");
        }

        await Poll.UntilAsync(() => !IsDetected || folder.LastEnd is not null, left, FirstPause / 2, time, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>The program is about to be started or resumed.</summary>
    internal void Launching(long lastCheckpoint) => _launch = (time.GetTimestamp(), lastCheckpoint, folder.Crashes);

    /// <summary>Counts a crash, unless the program had recovered from the previous one.</summary>
    internal async Task CrashedAsync(int exitCode)
    {
        TimeSpan ran = time.GetElapsedTime(_launch.At);
        long last = folder.ReadState().Candidates.LastOrDefault()?.Number ?? 0;
        bool isStuck = last <= _launch.Number;

        bool isRepeated = CrashRule.IsKill(exitCode) ? isStuck && ran < KilledSoon : isStuck || ran < ProcessCrash.Soon;
        int crashes = last == 0 ? 0 : isRepeated ? _launch.Crashes + 1 : 1;
        folder.Crashes = crashes;
        if (crashes == CrashesBeforeReset)
        {
            _earlier = QuietCheckpoints.EarliestOf(folder);
            await DropInputAsync(crashes).ConfigureAwait(false);
        }
    }

    /// <summary>The checkpoint for the next restart, if the last one may have the cause of the crashes.</summary>
    internal long? TakeEarlierCheckpoint()
    {
        (long? earlier, _earlier) = (_earlier, null);
        return earlier;
    }

    /// <summary>Resets the door's connections. New clients are still accepted, and wait for the restart.</summary>
    internal async Task DropInputAsync(int crashes)
    {
        if (folder.Door is null)
        {
            return;
        }

        CrashInputDropped(logger, crashes);
        using CancellationTokenSource timeout = new(DoorLimits.AnswerTimeout, time);
        using DoorControlClient? door = DoorControlClient.TryReach(folder);
        Task asking = door?.AskAsync(new(DoorMessageKind.DropInput), timeout.Token) ?? Task.CompletedTask;
        await asking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (door is null || !asking.IsCompletedSuccessfully)
        {
            await EndDoorAsync().ConfigureAwait(false); // a door of an earlier release rejects the message
        }
    }

    /// <summary>Clients must not wait for a restart that does not come.</summary>
    internal Task GiveUpAsync()
    {
        CrashLoopStopped(logger, GroupStatus.KeepsCrashing(folder));
        return EndDoorAsync();
    }

    /// <summary>The crashes have come too often, though not in a row.</summary>
    internal void GiveUpAfter(TimeSpan period) => CrashLoopStopped(
        logger,
        $"The program crashed {GroupFolder.CrashesMax} times within {period.TotalSeconds:F0} s, so 'up' exits. "
        + "Remove the cause, and run 'up' again.");

    /// <summary>A program keeps crashing, so its connections were reset.</summary>
    /// <remarks>Look for a request that crashes it. Do not delete its checkpoints.</remarks>
    [LoggerMessage(
        1820, LogLevel.Error,
        Prefix + "The program crashed {Count} times in a row. Its connections are reset, so that no request is "
        + "replayed.")]
    private static partial void CrashInputDropped(ILogger logger, int count);

    /// <summary><c>up</c> exits, because its program keeps crashing.</summary>
    /// <remarks>Find the cause of the crashes. Do not start it anew if its memory has data that you need.</remarks>
    [LoggerMessage(1821, LogLevel.Error, Prefix + "{Reason}")]
    private static partial void CrashLoopStopped(ILogger logger, string reason);

    /// <summary>After SIGTERM the door resets its connections, and removes the service address.</summary>
    internal async Task EndDoorAsync()
    {
        const int SigTerm = 15;
        long began = time.GetTimestamp();
        for (int signal = SigTerm; folder.Door is { } door && Libc.kill(door, signal) == 0;)
        {
            await Task.Delay(PollInterval, time).ConfigureAwait(false);
            signal = time.GetElapsedTime(began) < DoorLimits.AnswerTimeout ? 0 : Libc.SigKill;
        }
    }
}
