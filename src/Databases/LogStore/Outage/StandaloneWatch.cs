using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>
/// Decides when to finish the branches in one database that no log can decide. A branch's age only determines when the
/// decider is queried. A query that comes too early rolls a slow transaction back, but splits none (ADR 0012).
/// </summary>
internal sealed class StandaloneWatch(StandaloneRecovery recovery, SqlDatabase database, ILogger logger)
{
    private const int AbandonedMs = 5_000, WatchMs = 10_000, PollMs = 200;

    private readonly Lock _lock = new();

    /// <summary>
    /// The branches of the last scan. The value is the reason why a branch stays prepared, "" if the branch has ended,
    /// or null if there is no result yet.
    /// </summary>
    private volatile ConcurrentDictionary<string, string?> _results = [];

    private volatile string[]? _branchesWithoutLog;
    private long _untilMs;

    public SqlDatabase Database => database;

    public OutagePoll Poll { get; } = new(recovery, database);

    /// <summary>The last scan, with the work that has followed from it.</summary>
    public Task CurrentScan { get; private set; } = Task.CompletedTask;

    /// <summary>This process has left branches here.</summary>
    public bool HasOwn { get; set; }

    /// <summary>Scans for some seconds, because a PREPARE may be on its way.</summary>
    public void Watch() => Volatile.Write(ref _untilMs, recovery.Time.NowMs() + WatchMs);

    /// <summary>Starts a scan if one is due, and returns the current scan.</summary>
    public Task TickAsync(CancellationToken stop)
    {
        lock (_lock)
        {
            return CurrentScan = CurrentScan.IsCompleted && recovery.Time.NowMs() < Volatile.Read(ref _untilMs)
                ? Task.Run(() => ScanOnceAsync(isLast: false, stop), CancellationToken.None)
                : CurrentScan;
        }
    }

    /// <summary>
    /// Waits for the branches without the log that one scan has listed. A living replica ends its branches in a moment.
    /// </summary>
    public async Task FinishAsync(CancellationToken stop, CancellationToken timeout)
    {
        for (string[]? first = null; ; await recovery.Time.DelayAsync(PollMs, timeout).ConfigureAwait(false))
        {
            await TickAsync(stop).WaitAsync(timeout).ConfigureAwait(false);
            if (_branchesWithoutLog is not { } now
                || now.Intersect(first ??= now).All(name => _results.GetValueOrDefault(name) is not null))
            {
                return;
            }
        }
    }

    /// <summary>
    /// Scans once, and finishes the branches that are due. The last scan finishes only this process's branches,
    /// whatever their age.
    /// </summary>
    public async Task ScanOnceAsync(bool isLast, CancellationToken stop)
    {
        try
        {
            using Deadline deadline = new(DatabaseLimits.Patience, recovery.Time, stop);
            PreparedBranch[] branches =
                [.. (await database.ScanAsync(deadline.Token).ConfigureAwait(false)).Where(recovery.IsOfApplication)];
            ConcurrentDictionary<string, string?> before = _results;
            _results = new(branches.Select(one => one.NativeName).Distinct()
                .Select(name => KeyValuePair.Create(name, before.GetValueOrDefault(name))));
            _branchesWithoutLog = [.. branches.Where(IsStandalone).Select(one => one.NativeName)];
            Dictionary<UnfinishedBranch, PreparedBranch> due =
                branches.Where(one => IsDue(one, before.ContainsKey(one.NativeName), isLast)).ToDictionary(Unfinished);
            Array.ForEach(
                await BranchFinisher.FinishAsync(database, due.Keys, stop).ConfigureAwait(false),
                held => EndSessionsOf(due[held]));
            if (recovery.HasOutage && !isLast)
            {
                await Poll.RunAsync(deadline.Token).ConfigureAwait(false);
            }
        }
        catch (Exception)
        {
            _branchesWithoutLog = null; // the health check reports the database, and a later scan restarts this watch
        }
    }

    private static bool IsStandalone(PreparedBranch branch) => branch.Managed!.DeciderOrigin is not null;

    /// <summary>
    /// True if recovery should finish the branch now. A transaction of this process may have ended since the scan, so
    /// its branch has to be seen twice.
    /// </summary>
    private bool IsDue(PreparedBranch branch, bool wasSeen, bool isLast) => recovery.IsOwn(branch.Managed!)
        ? (wasSeen || isLast) && !recovery.IsActive(branch.Managed!.Action)
        : !isLast && branch.KnownAge.TotalMilliseconds >= AbandonedMs;

    private UnfinishedBranch Unfinished(PreparedBranch branch) => new(
        [branch.NativeName],
        async stop =>
        {
            using Deadline deadline = new(DatabaseLimits.Patience, recovery.Time, stop);
            (bool? commits, string whyNot) =
                await recovery.Decisions.AskWithoutLogAsync(branch, deadline.Token).ConfigureAwait(false);
            return (commits, $"Its outcome is unknown: {whyNot}");
        },
        result => Report(branch, result));

    private void Report(PreparedBranch branch, FinishResult result)
    {
        string name = branch.NativeName;
        if (result.Ended > 0)
        {
            _results[name] = "";
            DatabasesLog.StandaloneRecovered(
                logger, database.Name, name, result.Commits == true ? "committed" : "rolled back");
            EndSessionsOf(branch);
        }
        else if (result.WhyNot is { } why && why != _results.GetValueOrDefault(name))
        {
            DatabasesLog.StandaloneWaits(logger, database.Name, name, _results[name] = why);
        }
    }

    /// <summary>The branch's process is frozen, cut off or dead, and its sessions may hold locks.</summary>
    private void EndSessionsOf(PreparedBranch branch) =>
        recovery.Sessions.End(IsStandalone(branch) ? [StandaloneIdentity.TagOf(branch.Managed!)] : []);
}
