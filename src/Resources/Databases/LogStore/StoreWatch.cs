using System.Collections.Concurrent;
using System.Diagnostics;
using Ccr.Protocol;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The store's work in all databases of the program. It ends the sessions of processes that were taken over. It also
/// scans for branches that no owner looks after: a process that wakes up can prepare one after its slot was freed.
/// </summary>
internal sealed class StoreWatch(StoreParts parts, string application) : IAsyncDisposable
{
    private const int ScanMs = 20_000, FastScanMs = 2_000, FastForMs = 10_000, EndSessionsMs = 1_000;

    /// <summary>Statements that were on their way can begin more transactions, so sessions are ended again.</summary>
    private const int Rounds = 3, AttemptsMax = 60;

    /// <summary>A younger branch may be of a slot that the last heartbeat did not show yet.</summary>
    private static readonly TimeSpan UnknownAfter = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, (int Rounds, int Attempts)> _toEnd = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Signal _end = new(), _scan = new(), _sweep = new();
    private readonly FreeSlotSweep _freeSlots = new(parts);
    private volatile HashSet<(string Node, long Mark)> _withBranches = [];
    private Dictionary<string, long> _unknownSince = [];
    private Task _running = Task.CompletedTask;
    private long _fastUntilMs, _claimedAtMs;

    public void Start() => _running = Task.WhenAll(
        Task.Run(() => RepeatAsync(_end, EndSessionsAsync)), Task.Run(() => RepeatAsync(_scan, ScanAsync)),
        Task.Run(() => RepeatAsync(_sweep, SweepAsync)));

    /// <summary>True when the last scan showed a branch of this free slot.</summary>
    public bool HasBranches(SlotRow row) => _withBranches.Contains((row.Node, row.Mark));

    /// <summary>Scans now.</summary>
    /// <param name="wasFenced">This process may have left branches behind: it scans often for a while.</param>
    public void ScanSoon(bool wasFenced)
    {
        Volatile.Write(ref _claimedAtMs, Environment.TickCount64);
        Volatile.Write(ref _fastUntilMs, wasFenced ? Environment.TickCount64 + FastForMs : 0);
        _scan.Set();
    }

    /// <summary>Ends the open transactions of these processes, unless they have a slot again.</summary>
    public void EndSessions(IEnumerable<string> tags)
    {
        foreach (string tag in tags.Where(tag => tag.Length == 16 && tag.All(char.IsAsciiHexDigit)))
        {
            _toEnd[tag] = (0, 0);
        }

        _end.Set();
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
    }

    /// <summary>The work returns the pause before its next turn.</summary>
    private async Task RepeatAsync(Signal wake, Func<CancellationToken, Task<int>> work)
    {
        for (int pauseMs = ScanMs; !_stopping.IsCancellationRequested;)
        {
            await wake.WaitAsync(TimeSpan.FromMilliseconds(pauseMs), TimeProvider.System, _stopping.Token)
                .ConfigureAwait(false);
            pauseMs = await work(_stopping.Token).ConfigureAwait(false);
        }
    }

    private async Task<int> EndSessionsAsync(CancellationToken stop)
    {
        string[] tags = [.. _toEnd.Keys];
        string[] gone = [.. tags.Where(tag => tag != parts.Databases.Tag && !parts.Heartbeat.Seen.IsAlive(tag))];
        string[] errors =
            gone.Length == 0 ? [] : await parts.Databases.EndSessionsAsync(gone, stop).ConfigureAwait(false);
        bool isFirstAttempt = false;
        foreach (string tag in tags)
        {
            (int rounds, int attempts) = _toEnd[tag];
            isFirstAttempt |= attempts == 0;
            _toEnd[tag] = (rounds += errors.Length == 0 ? 1 : 0, ++attempts);
            if (rounds == Rounds || attempts == AttemptsMax)
            {
                _toEnd.TryRemove(new KeyValuePair<string, (int, int)>(tag, (rounds, attempts)));
            }
        }

        if (isFirstAttempt && errors.Length > 0)
        {
            parts.Reports.SessionsStay(string.Join(' ', errors));
        }

        return _toEnd.IsEmpty ? ScanMs : EndSessionsMs;
    }

    private async Task<int> ScanAsync(CancellationToken stop)
    {
        // The rows are from before the scan: a branch of a slot that was free then is no owner's work.
        SlotRow[] before = [.. parts.Heartbeat.Seen.Rows];
        IReadOnlyList<(string Database, PreparedBranch Branch)> shown =
            await parts.Databases.ScanAsync(stop).ConfigureAwait(false);
        _withBranches =
        [
            .. before.Where(row => row.Status == SlotRow.Free && shown.Any(one => IsOf(one.Branch, row)))
                .Select(row => (row.Node, row.Mark)),
        ];
        SlotRow[] rows = [.. parts.Heartbeat.Seen.Rows];
        if (rows.Length > 0)
        {
            ReportUnknown([.. shown.Where(one => MayBeOurs(one.Branch) && !rows.Any(row => IsOf(one.Branch, row)))]);
        }

        long now = Environment.TickCount64;
        bool isFast = now < Volatile.Read(ref _fastUntilMs) || parts.Reports.Has("unknown")
            || (now < Volatile.Read(ref _claimedAtMs) + FastForMs && (rows.Length == 0 || _unknownSince.Count > 0));
        return isFast ? FastScanMs : ScanMs;
    }

    private async Task<int> SweepAsync(CancellationToken stop)
    {
        await _freeSlots.RunAsync(stop).ConfigureAwait(false);
        return ScanMs;
    }

    private static bool IsOf(PreparedBranch branch, SlotRow row) => StoreBranches.EpochOf(branch, row.Log) is not null;

    /// <summary>The name of an assisted branch does not say which application it belongs to.</summary>
    private bool MayBeOurs(PreparedBranch branch) => branch.Managed is not { } name
        || SqlSlotStore.NumberOf(application, name.Manager.Node.Value) is not null;

    private void ReportUnknown((string Database, PreparedBranch Branch)[] unknown)
    {
        long now = Stopwatch.GetTimestamp();
        _unknownSince = unknown.Select(one => one.Branch.NativeName).Distinct()
            .ToDictionary(name => name, name => _unknownSince.GetValueOrDefault(name, now));
        (string database, PreparedBranch? old) = unknown.FirstOrDefault(
            one => (one.Branch.Age ?? Stopwatch.GetElapsedTime(_unknownSince[one.Branch.NativeName])) >= UnknownAfter);
        parts.Reports.Set("unknown", old is null ? null
            : $"The database {database} has a prepared branch whose log is not in the store: "
                + $"{Printable.Of(old.NativeName)}. It belongs to another application, or the store is an old copy. "
                + "No replica commits it or rolls it back.");
    }
}
