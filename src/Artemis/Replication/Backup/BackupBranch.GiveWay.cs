using Ccr.Common.Utilities;

namespace Ccr.Artemis;

/// <content>
/// A primary that cannot store checkpoints stops its heartbeats. The backup then claims at the witness, as after any
/// loss of the primary. Nothing here may wait for this node's disk, which includes the store's locks and the log.
/// </content>
internal sealed partial class BackupBranch
{
    private static readonly TimeSpan GiveWayAfter = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Late = TimeSpan.FromMilliseconds(500);

    private volatile string? _givesWayFor;
    private volatile bool _coversAllFiles = true;

    /// <summary>Without a door, the program has shown results that the backup lacks.</summary>
    private bool LosesNothingInFailover =>
        _options.Settings.Doors.Count > 0 && _primary?.Now is not null && _coversAllFiles
        && _sender.HasConfirmed(Released ?? 0) && _sender.Partner.Current is { } backup
        && backup.Problems.All(one => one.Kind is StatusProblem.OldJacket || MayPass(one));

    /// <summary>Call it only while checkpoints commit: a dead disk shows no uncovered file.</summary>
    internal void NoteFindings(GroupStatus status) =>
        _coversAllFiles = !status.Has(StatusProblem.UncoveredFiles) && !status.Has(StatusProblem.UnrecordedWrites);

    /// <param name="trying">How long a checkpoint has been due.</param>
    private Task WatchDiskAsync(Func<TimeSpan> trying)
    {
        Task<string?>? probe = null;
        long? failsSince = null;
        return new PeriodicJob("the watch of the disk", Late / 2, _options.Time, _options.Events)
            .RunAsync(_ => LookAsync(), _stopping.Token);

        async Task LookAsync()
        {
            string? why = trying() < Late || probe is null ? null
                : !probe.IsCompleted ? "A write to its disk does not finish."
                : await probe.ConfigureAwait(false) ?? (_store.HasNoRoom ? "Its disk is full." : null);
            probe = trying() < Late ? null : _disk.ProbeAsync();
            failsSince = why is null ? null : failsSince ?? _options.Time.GetTimestamp();
            bool givesWay = failsSince is { } since && _options.Time.GetElapsedTime(since) >= GiveWayAfter
                && LosesNothingInFailover;
            if (givesWay && _givesWayFor is null)
            {
                _ = Task.Run(() => _options.Events.GivingWay(_options.Settings.Backup!, why!), CancellationToken.None);
            }

            _givesWayFor = givesWay ? why : null;
        }
    }

    /// <summary>A program that has failed together with its disk is to be resumed on the backup.</summary>
    private async Task<bool> HasFailedWithDiskAsync(ProgramExit exit) =>
        exit is { Planned: null, Code: not 0 } && LosesNothingInFailover
        && await _disk.ProbeAsync().ConfigureAwait(false) is not null;
}
