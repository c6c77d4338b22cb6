using System.Data.Common;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Resources.Xa;

namespace Ccr;

/// <summary>
/// Keeps the application's <see cref="StandbyGap"/>s current. It reads them at the start, and after that only if a
/// server has had a standby or a gap.
/// </summary>
internal sealed class GapKeeper : IAsyncDisposable
{
    private const int ReportPauseMs = 50;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5), IntervalWithGaps = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TimeProvider _time;
    private readonly GapTables _tables;
    private readonly PeriodicJob _job;
    private readonly (XaDatabase Database, OwnGap Own, InheritedGaps Inherited)[] _watched;
    private Task _running = Task.CompletedTask;
    private bool _hasReadAll, _isNeeded;

    public GapKeeper(CcrSetup setup, Func<XaDatabase, CancellationToken, Task<DbConnection>> connect)
    {
        XaDatabase[] all = [.. setup.Registered];
        _time = setup.Time;
        _tables = new GapTables(all, connect, setup.Time);
        _job = new PeriodicJob("the records of standbys that are left out", Interval, setup.Time, setup.Logger);
        _watched =
        [
            .. all.Where(one => all.Length > 1 && one.Standbys is not null)
                .Select(one => (one, new OwnGap(one, _tables), new InheritedGaps(one, _tables))),
        ];
        Array.ForEach(_watched, one => one.Database.Standbys!.Cover = one.Own.CoverAsync);
    }

    /// <param name="looks">True if all databases answer. The first health report then has their gaps.</param>
    public async Task StartAsync(bool looks)
    {
        if (_watched.Length > 0)
        {
            await (looks ? LookAsync(_stopping.Token) : Task.CompletedTask).ConfigureAwait(false);
            _running = _job.RunAsync(LookAsync, _stopping.Token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
        using Deadline enough = new(StopTimeout, _time);
        await EndOwnGapsAsync(enough.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>The next process would report again what this one has reported, or what a standby has by now.</summary>
    private async Task EndOwnGapsAsync(CancellationToken enough)
    {
        while (_watched.Any(one => one.Own.Exists && one.Database.Standbys!.Ended.FindLoss() is not null))
        {
            await _time.DelayAsync(ReportPauseMs, enough).ConfigureAwait(false);
        }

        await (_watched.Any(one => one.Own.Exists) ? LookAsync(enough) : Task.CompletedTask).ConfigureAwait(false);
    }

    private async Task LookAsync(CancellationToken stop)
    {
        _isNeeded |= _watched.Any(one => one.Own.Exists || one.Database.Standbys!.HasStandbys
            || one.Database.Replicated?.Invoke() is not null);
        if (_hasReadAll && !_isNeeded)
        {
            return;
        }

        (StandbyGap[] stored, bool isComplete) = await _tables.ReadAsync(stop).ConfigureAwait(false);
        (_hasReadAll, _isNeeded) = (_hasReadAll || isComplete, _isNeeded || stored.Length > 0);
        _job.Interval = stored.Any(one => one.IsOpen) ? IntervalWithGaps : Interval;
        foreach ((XaDatabase database, OwnGap own, InheritedGaps inherited) in _watched)
        {
            StandbyWatch watch = database.Standbys!;
            if (stored is [] && !own.Exists)
            {
                watch.Inherited = isComplete ? null : watch.Inherited;
            }
            else if (await _tables.TryUseAsync(database, watch.RefreshAsync, stop).ConfigureAwait(false)
                && watch.Latest is { } view)
            {
                StandbyGap[] others = await own.UpdateAsync(stored, view, stop).ConfigureAwait(false);
                await inherited.UpdateAsync(others, view, stop).ConfigureAwait(false);
            }
        }
    }
}
