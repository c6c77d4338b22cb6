using Ccr.Common.Utilities;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// Decides when a backup, or a primary without one, runs a <see cref="TrialRestore"/>. Its result lives only in memory,
/// so every start of the server, and with it every new kernel, gets a new trial.
/// </summary>
internal sealed partial class TrialScheduler : IAsyncDisposable
{
    /// <summary>A trial is followed by a rest of this many times its duration.</summary>
    private const int RestFactor = 20;

    /// <summary>So much of the rests may be skipped, since a program that starts acquires many resources.</summary>
    private static readonly TimeSpan Burst = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan RestMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan SwitchoverTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMinutes(15);

    private readonly CheckpointServerOptions _options;
    private readonly GroupStore _store;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private readonly HashSet<string> _tried = [];
    private readonly Task _running;
    private readonly long _startedAt;
    private volatile TrialReport _report;
    private TrialRestore? _last;
    private ResourceUsage? _usage; // of the checkpoint that was examined last
    private bool _isUntried; // a checkpoint since the last trial has had new or more resources
    private bool _isUnwritable; // one of them is a file that this machine could not write, which cannot wait
    private long _examined;
    private TimeSpan _endedAt;
    private TimeSpan _restedAt;
    private TimeSpan _checkAt;
    private TimeSpan _deferredUntil;
    private DateTime _requestedAt;

    internal TrialScheduler(CheckpointServerOptions options, GroupStore store)
    {
        (_options, _store, _startedAt) = (options, store, options.Time.GetTimestamp());
        _report = Pending();
        _running = Task.Run(RunAsync);
    }

    /// <summary>The last result. It stands while the next trial runs.</summary>
    internal TrialReport Report => _report;

    private TimeSpan Now => _options.Time.GetElapsedTime(_startedAt);

    /// <summary>Makes the group's server run a trial now, so that its status shows a manual trial's failure.</summary>
    internal static void Request(GroupFolder folder)
    {
        try
        {
            File.WriteAllBytes(RequestFileOf(folder), []);
            File.SetLastWriteTimeUtc(RequestFileOf(folder), DateTime.UtcNow);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The status reports a directory that cannot be written.
        }
    }

    /// <summary>A trial that has passed is not repeated for a while, because a switchover follows.</summary>
    internal void Defer() => _deferredUntil = Now + SwitchoverTime;

    /// <summary>Discards the last result, and that of a trial in progress.</summary>
    internal void Reset()
    {
        lock (_lock)
        {
            _report = Pending();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!_stopping.IsCancellationRequested)
        {
            await _stopping.CancelAsync().ConfigureAwait(false);
            await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _stopping.Dispose();
        }
    }

    /// <summary>A checkpoint could not be restored on this machine.</summary>
    /// <remarks>Run <c>ccrctl artemis status</c>.</remarks>
    [LoggerMessage(
        120, LogLevel.Error, "The trial restore of checkpoint {Number} failed: {Reason}",
        EventName = "TrialRestoreFailed")]
    private static partial void LogFailed(ILogger logger, long number, string reason);

    /// <summary>It is unknown whether a checkpoint can be restored.</summary>
    /// <remarks>Run <c>ccrctl artemis status</c>.</remarks>
    [LoggerMessage(121, LogLevel.Warning, "The trial restore did not run: {Reason}", EventName = "TrialRestoreNotRun")]
    private static partial void LogNotRun(ILogger logger, string reason);

    /// <summary>A checkpoint can be restored.</summary>
    [LoggerMessage(
        122, LogLevel.Information, "The trial restore of checkpoint {Number} passed.",
        EventName = "TrialRestorePassed")]
    private static partial void LogPassed(ILogger logger, long number);

    private static string RequestFileOf(GroupFolder folder) => Path.Combine(folder.Root, "trial.request");

    private TrialReport Pending() => new(
        TrialState.Pending, "No trial restore has finished yet.", 0,
        _options.Time.GetUtcNow().ToUnixTimeMilliseconds());

    private Task RunAsync() => new PeriodicJob("the trial restores", PollInterval, _options.Time, _options.Events)
        .RunAsync(_ => TryIfDueAsync(), _stopping.Token);

    private async Task TryIfDueAsync()
    {
        TrialReport before = _report;
        try
        {
            if (!_options.Folder.IsRestarting && IsDue(before))
            {
                await TryAsync(before).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            _endedAt = Now;
            Publish(before, Pending() with { State = TrialState.Failed, Reason = e.Message });
        }
    }

    private bool IsDue(TrialReport last)
    {
        long number = _store.Read(state => state.Candidates.LastOrDefault()?.Number) ?? 0;
        if (number == 0 || last.State == TrialState.Pending)
        {
            return number != 0;
        }

        TimeSpan rest = Now - _endedAt;
        bool isRested = Now + Burst >= _restedAt || rest >= RestMax;
        if (last.State is TrialState.Failed or TrialState.Postponed)
        {
            return HasMachineChanged() || (isRested && rest >= RetryInterval);
        }

        if (Now < _deferredUntil)
        {
            return false;
        }

        Examine();
        return _isUnwritable || HasMachineChanged() || (isRested && (_isUntried || rest >= RepeatInterval))
            || File.GetLastWriteTimeUtc(RequestFileOf(_options.Folder)) != _requestedAt
            || (rest >= RetryInterval && _usage is not null && _last?.IsInQuestion(_usage) == true);
    }

    private bool HasMachineChanged()
    {
        TimeSpan began = Now;
        if (began < _checkAt)
        {
            return false;
        }

        bool hasChanged = _last?.Machine?.HasChanged() == true;
        _checkAt = Now + RetryInterval + ((Now - began) * RestFactor);
        return hasChanged;
    }

    private void Examine()
    {
        try
        {
            if (_store.Read(state => state.Candidates.LastOrDefault()) is not { } newest || newest.Number == _examined
                || _store.Segments.Of(newest.Number)?.ReadMetadata() is not { } checkpoint)
            {
                return;
            }

            (_examined, _usage) = (newest.Number, _last?.Usage);
            _isUntried = _isUntried || !_tried.IsSupersetOf(ResourceKinds.Of(checkpoint));
            _isUnwritable = _isUntried && checkpoint.Files.Any(
                file => !file.Flags.HasFlag(CaptureFlags.Unlinked) && !_tried.Contains(ResourceKinds.OfFile(file))
                    && !OutsideRestore.CanWrite(file.Path));
            if (_last is { Usage: { } tried, Limit: var limit })
            {
                _usage = ResourceUsage.Of(checkpoint, newest.Figures);
                _isUntried |= _usage.HasOutgrown(tried) || MachineLimits.Reached(_usage) != limit;
            }
        }
        catch (ObjectDisposedException)
        {
            // A newer checkpoint has replaced it.
        }
    }

    private async Task TryAsync(TrialReport before)
    {
        const int TriedMax = 1 << 16;
        TimeSpan began = Now;
        _requestedAt = File.GetLastWriteTimeUtc(RequestFileOf(_options.Folder));
        TrialRestore trial = new(_options.Folder, _options.Time);
        TrialReport result = await trial.RunAsync(_stopping.Token).ConfigureAwait(false);
        (_last, _usage, _isUntried, _isUnwritable, _endedAt) = (trial, trial.Usage, false, false, Now);
        _restedAt = (_restedAt > began ? _restedAt : began) + ((_endedAt - began) * RestFactor);
        if (result.State != before.State || _tried.Count > TriedMax)
        {
            _tried.Clear();
        }

        _tried.UnionWith(trial.Kinds);
        Publish(before, result);
    }

    private void Publish(TrialReport before, TrialReport result)
    {
        lock (_lock)
        {
            if (!ReferenceEquals(_report, before))
            {
                return;
            }

            _report = result.State == before.State ? result with { SinceMs = before.SinceMs } : result;
        }

        ILogger logger = _options.Events;
        switch (result.State)
        {
            case var _ when result.State == before.State:
                break;
            case TrialState.Failed:
                LogFailed(logger, result.Checkpoint, result.Reason);
                break;
            case TrialState.Passed:
                LogPassed(logger, result.Checkpoint);
                break;
            default:
                LogNotRun(logger, result.Reason);
                break;
        }
    }
}
