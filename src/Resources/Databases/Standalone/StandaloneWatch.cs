using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;
using BranchEnd = Ccr.Resources.Xa.BranchEnd;

namespace Ccr.Resources.Databases;

/// <summary>
/// Finishes the standalone branches in one database. Their age only says when to ask the decider. Asking too early
/// rolls a slow transaction back, and splits none (ADR 0012).
/// </summary>
internal sealed class StandaloneWatch(StandaloneRecovery recovery, StandaloneDatabase database, ILogger logger)
{
    private const int AbandonedMs = 5_000, WatchMs = 10_000, PollMs = 200;

    /// <summary>Statements that were on their way can begin more transactions, so sessions are ended again.</summary>
    private const int EndSessionsForMs = 3_000;

    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<string, long> _endSessionsUntilMs = new(StringComparer.Ordinal);
    private readonly FailureLog _sessionsStay = new(why => StoreReports.SessionsStay(logger, why));
    private volatile Dictionary<string, Sighting> _seen = [];
    private volatile bool _isScanned;
    private long _untilMs;

    public StandaloneDatabase Database => database;

    /// <summary>The last scan, with the work that has followed from it.</summary>
    public Task Turn { get; private set; } = Task.CompletedTask;

    /// <summary>This process has left branches here.</summary>
    public bool HasOwn { get; set; }

    /// <summary>Scans for some seconds, because a PREPARE may be on its way.</summary>
    public void Watch() => Volatile.Write(ref _untilMs, recovery.Time.NowMs() + WatchMs);

    /// <summary>Starts a turn if one is due. A database that does not answer holds up no other.</summary>
    /// <returns>The current turn.</returns>
    public Task TickAsync(CancellationToken stop)
    {
        lock (_lock)
        {
            return Turn = Turn.IsCompleted && recovery.Time.NowMs() < Volatile.Read(ref _untilMs)
                ? Task.Run(() => TurnAsync(isLast: false, stop), CancellationToken.None)
                : Turn;
        }
    }

    /// <summary>Ends the open transactions of a process in this database, in the next turns.</summary>
    public void EndSessions(string tag)
    {
        _endSessionsUntilMs[tag] = recovery.Time.NowMs() + EndSessionsForMs;
        Watch();
    }

    /// <summary>Waits for the standalone branches of one scan. Those of a living replica end in a moment.</summary>
    public async Task FinishAsync(CancellationToken stop, CancellationToken enough)
    {
        for (string[]? first = null; ;)
        {
            await TickAsync(stop).WaitAsync(enough).ConfigureAwait(false);
            string[] left = [.. _seen.Where(one => one.Value is { IsStandalone: true, IsOver: false })
                .Select(one => one.Key)];
            if (!_isScanned || !left.Intersect(first ??= left).Any())
            {
                return;
            }

            await recovery.Time.DelayAsync(PollMs, enough).ConfigureAwait(false);
        }
    }

    /// <summary>The last turn finishes only what this process has left, and does not wait for that to age.</summary>
    public async Task TurnAsync(bool isLast, CancellationToken stop)
    {
        IReadOnlyList<PreparedBranch> shown;
        try
        {
            using Deadline late = new(DatabaseLimits.Patience, recovery.Time, stop);
            shown = await database.Database.ScanAsync(late.Token).ConfigureAwait(false);
            _isScanned = true;
        }
        catch (Exception)
        {
            _isScanned = false;

            // After an outage the manager's scans take over, and the health check reports the database.
            if (recovery.HasOutage)
            {
                Watch();
            }

            return;
        }

        long now = recovery.Time.NowMs();
        PreparedBranch[] branches = [.. shown.Where(recovery.IsOfApplication)];
        _seen = branches.DistinctBy(one => one.NativeName).ToDictionary(
            one => one.NativeName, one => _seen.GetValueOrDefault(one.NativeName) ?? SightingOf(one, now));
        if (branches.Length > 0)
        {
            Watch();
        }

        await Parallel.ForEachAsync(
            branches.Where(one => IsDue(one, now, isLast)),
            new ParallelOptions { MaxDegreeOfParallelism = DatabaseLimits.ConnectionsMax },
            (branch, _) => FinishBranchAsync(branch, stop)).ConfigureAwait(false);
        await EndSessionsAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private Sighting SightingOf(PreparedBranch branch, long now) => new(
        now, branch.Managed!.DeciderOrigin is not null,
        new FailureLog(why => DatabasesLog.StandaloneWaits(logger, database.Name, branch.NativeName, why)));

    /// <summary>An own transaction may have ended since the scan, so it has to be seen twice.</summary>
    private bool IsDue(PreparedBranch branch, long now, bool isLast)
    {
        long seenForMs = now - _seen[branch.NativeName].SinceMs;
        return recovery.IsOwn(branch.Managed!)
            ? (isLast || seenForMs > 0) && !recovery.IsActive(branch.Managed!.Action)
            : !isLast && Math.Max(seenForMs, branch.Age?.TotalMilliseconds ?? 0) >= AbandonedMs;
    }

    private async ValueTask FinishBranchAsync(PreparedBranch branch, CancellationToken stop)
    {
        string? why;
        try
        {
            using Deadline late = new(DatabaseLimits.Patience, recovery.Time, stop);
            why = await TryFinishAsync(branch, branch.Managed!, late.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            why = stop.IsCancellationRequested ? null : $"A database does not answer. {e.Message}";
        }

        if (why is not null)
        {
            _seen[branch.NativeName].Waits.Say(why);
            _seen[branch.NativeName].IsOver = true;
        }
    }

    /// <summary>Returns why the branch stays prepared.</summary>
    private async Task<string?> TryFinishAsync(PreparedBranch branch, XaName name, CancellationToken cancel)
    {
        (bool? decision, string whyNot) = await AskAsync(branch, name, cancel).ConfigureAwait(false);
        if (decision is not { } commits)
        {
            return whyNot;
        }

        EndResult end = await database.Database.EndAsync(branch.NativeName, commits, cancel).ConfigureAwait(false);
        if (end.End == BranchEnd.Done)
        {
            string outcome = commits ? "committed" : "rolled back";
            DatabasesLog.StandaloneRecovered(logger, database.Name, branch.NativeName, outcome);
            _seen[branch.NativeName].IsOver = true;
        }

        // Its process is frozen, cut off or dead. Its other sessions may hold locks, and MariaDB keeps a prepared
        // branch for its session. A branch that is gone may have been finished by that process.
        if (!recovery.IsOwn(name) && name.DeciderOrigin is not null && end.End != BranchEnd.Unknown
            && (end.End == BranchEnd.Done || await IsHeldBySessionAsync(branch, cancel).ConfigureAwait(false)))
        {
            recovery.EndSessions(StandaloneIdentity.TagOf(name));
        }

        return end.End == BranchEnd.Unknown ? end.Refusal.Text : null;
    }

    private async Task<(bool?, string WhyNot)> AskAsync(PreparedBranch branch, XaName name, CancellationToken cancel)
    {
        if (name.DeciderOrigin is null or 0)
        {
            (bool? commits, string whyNot) =
                await OutcomeTable.AskAsync(recovery.OnePhase(), branch.DecidedAt!, cancel).ConfigureAwait(false);
            return (commits, $"Its outcome is unknown: {whyNot}");
        }

        if (await recovery.FindDeciderAsync(branch.DecidedAt!, cancel).ConfigureAwait(false) is not { } decider)
        {
            return (null, "Its deciding database does not answer, or is not one of this program's.");
        }

        return (
            await decider.SettleAsync(
                name.Manager.Log, DecisionTable.KeyOf(name), new ServerOrigin(name.DeciderOrigin.Value), cancel)
                .ConfigureAwait(false),
            $"Its deciding database {decider.Name} has failed over, or is a restored copy or a clone, and may lack the "
            + "decision. See 'ccrctl orphans' and 'ccrctl resolve-orphan'.");
    }

    private async Task<bool> IsHeldBySessionAsync(PreparedBranch branch, CancellationToken cancel) =>
        database.Database.EndsOwnersFirst && (await database.Database.ScanAsync(cancel).ConfigureAwait(false))
            .Any(one => one.NativeName == branch.NativeName);

    private async Task EndSessionsAsync(CancellationToken stop)
    {
        KeyValuePair<string, long>[] owners = _endSessionsUntilMs.ToArray();
        if (owners.Length == 0)
        {
            return;
        }

        long now = recovery.Time.NowMs();
        Array.ForEach(owners, owner => _ = owner.Value <= now && _endSessionsUntilMs.TryRemove(owner));
        using Deadline late = new(DatabaseLimits.Patience, recovery.Time, stop);
        try
        {
            await database.EndSessionsAsync(owners.Select(owner => owner.Key), late.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            _sessionsStay.Say($"{database.Name}: {e.Message}");
        }
    }

    private sealed record Sighting(long SinceMs, bool IsStandalone, FailureLog Waits)
    {
        /// <summary>It was finished, or has been reported as one that stays.</summary>
        public bool IsOver { get; set; }
    }
}
