using Ccr.Artemis.Checkpoints.Processes;

namespace Ccr.Artemis.Checkpoints.Server;

/// <summary>
/// Periodic checkpoints that have released nothing, and have taken in no data. One of them may have caught the program
/// while it was failing, and 'up' can go back before them without undoing anything that anybody was told.
/// </summary>
internal sealed class QuietCheckpoints(CheckpointServerOptions options, GroupStore store, JacketListener jackets)
{
    /// <summary>A file's time is behind the clock by at most one tick of the kernel.</summary>
    private const long TickMs = 10;

    private static readonly TimeSpan FirstDelay = TimeSpan.FromSeconds(1);

    /// <summary>The latest checkpoints. All but the first are quiet.</summary>
    private long[] _series = [];

    /// <summary>A restarted program may be about to crash again, and must not push its good checkpoints out.</summary>
    internal bool MustWait =>
        options.Settings.IsService && jackets.RestoredAt is { } at && options.Time.GetElapsedTime(at) is var ran
        && ran < ProcessCrash.Soon && (ran < FirstDelay || options.Folder.Crashes > 1);

    /// <summary>The earliest kept checkpoint after which all are quiet, or null if the last one is not.</summary>
    internal static long? EarliestOf(GroupFolder folder)
    {
        GroupState state = folder.ReadState();
        return state.Candidates.LastOrDefault() is { } last && File.Exists(folder.QuietFile)
            && File.ReadAllText(folder.QuietFile).Split(' ') is ["v1", .. var earlier, var name] && name == NameOf(last)
                ? state.Checkpoints.FirstOrDefault(
                    one => one.Status == CheckpointStatus.Committed && earlier.Contains($"{one.Number}"))?.Number
                : null;
    }

    /// <summary>A periodic checkpoint has committed.</summary>
    internal void Note(long number, IdleCheck idle)
    {
        if (options.Settings is not { IsService: true, OwnHost: 0 }
            || options.Participants.Any(one => one.WaitingClients > 0) || options.Folder.Records("from-").Any()
            || store.Read(state => state.Candidates.ToArray()) is not [.., var previous, var last]
            || last.Number != number)
        {
            return;
        }

        try
        {
            if (idle.MayHaveData((previous.Figures.TakenAtMs - TickMs) * 1_000_000))
            {
                return;
            }

            long[] earlier = _series.LastOrDefault() == previous.Number ? _series : [previous.Number];
            _series = [.. earlier.TakeLast(options.Settings.Keep - 1), number];

            // It needs no flush: a file that is lost or stale does not name the last checkpoint.
            File.WriteAllText(options.Folder.QuietFile, $"v1 {string.Join(' ', _series[..^1])} {NameOf(last)}");
        }
        catch (IOException)
        {
            // The next checkpoint reports the disk.
        }
    }

    /// <summary>Another run of the group can have the same number.</summary>
    private static string NameOf(CheckpointRecord checkpoint) => $"{checkpoint.Number}:{checkpoint.Figures.TakenAtMs}";
}
