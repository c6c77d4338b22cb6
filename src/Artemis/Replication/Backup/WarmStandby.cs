using System.Runtime.CompilerServices;
using Ccr.Artemis.Storage.Files;
using Ccr.Common.Utilities;

namespace Ccr.Artemis.Replication.Backup;

/// <summary>
/// Does ahead of time what a backup would otherwise do while clients wait. It keeps the <see cref="StandbyFiles"/>
/// close to the last committed checkpoint, and rehearses a restart when the primary announces a switchover.
/// </summary>
internal sealed class WarmStandby(
    CheckpointServerOptions options, GroupStore store, StandbyFiles files,
    Func<GroupSettings, CancellationToken, Task> rehearse)
{
    /// <summary>An update is followed by a rest of this many times its duration.</summary>
    private const int RestFactor = 20;

    private static readonly TimeSpan RestMin = TimeSpan.FromMilliseconds(500), RestMax = TimeSpan.FromSeconds(5);

    private readonly PeriodicJob _job = new("the preparation for a take-over", RestMin, options.Time, options.Events);
    private long _written;
    private volatile bool _isAsked, _isWarm;

    /// <summary>Whether a switchover should wait. A failure ends that too, because a cold one also works.</summary>
    internal bool IsCold => !_isWarm;

    /// <summary>The primary is about to switch over.</summary>
    internal void Ask()
    {
        if (!_isAsked)
        {
            _isAsked = true;
            _job.Wake();
        }
    }

    internal Task RunAsync(CancellationToken stop) => _job.RunAsync(StepAsync, stop);

    private async Task StepAsync(CancellationToken stop)
    {
        bool isAsked = _isAsked;
        try
        {
            long began = options.Time.GetTimestamp();
            UpdateFiles(stop);
            _job.Interval = TimeSpan.FromTicks(
                Math.Clamp(options.Time.GetElapsedTime(began).Ticks * RestFactor, RestMin.Ticks, RestMax.Ticks));
            if (isAsked && !_isWarm && RuntimeFeature.IsDynamicCodeCompiled
                && GroupSettings.Read(options.Folder) is { } settings)
            {
                await rehearse(settings, stop).ConfigureAwait(false);
                UpdateFiles(stop);
            }
        }
        finally
        {
            _isWarm = isAsked;
        }
    }

    private void UpdateFiles(CancellationToken stop)
    {
        if (Newest() == _written || GroupSettings.Read(options.Folder)?.Files is not [_, ..] directories)
        {
            return;
        }

        using IDisposable still = store.SuspendCompaction();
        _written = Newest();
        bool hasAny = store.Segments.Of(_written)?.ReadMetadata().Files
            .Any(file => StandbyFiles.Covers(file, directories)) == true;
        files.Update(hasAny ? store.Segments.ImageOf(_written).Files.Values : [], store.Segments, directories, stop);
    }

    private long Newest() => store.Read(state => state.Candidates.LastOrDefault()?.Number) ?? 0;
}
