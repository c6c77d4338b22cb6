using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Takes consistent snapshots of several databases (ADR 0039). A transaction is visible in only some of its databases
/// between its decision and its last commit. So the barrier stops all decisions, waits until no decided transaction has
/// a prepared branch, and lets the readers take their snapshots. One caller uses it at a time.
/// </summary>
internal sealed class SnapshotBarrier(SnapshotSetup setup)
{
    /// <summary>After a pause, no process may begin the next one for so many times its length.</summary>
    private const int RestFactor = 3;

    private const int BranchWaitMs = 250, ScanEveryMs = 1;

    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1), StepMax = TimeSpan.FromSeconds(10);

    private readonly Dictionary<DatabaseDefinition, PausedDatabase> _databases = [];
    private readonly OtherCoordinators _others = new(setup.Time);

    /// <summary>The branches that have outlasted a pause. No further pause is tried while they are there.</summary>
    private readonly Dictionary<DatabaseDefinition, PreparedBranch[]> _stuck = [];

    /// <summary>Gets the length of each pause.</summary>
    public Action<TimeSpan>? Paused { get; set; }

    /// <summary>Makes one attempt, and gives each request its outcome. It returns when the next may begin.</summary>
    public async Task RunAsync(SnapshotRequest[] requests, CancellationToken cancel)
    {
        TimeSpan pause = default;
        try
        {
            (PausedDatabase[] all, FrozenLogs logs) = await PrepareAsync(requests, cancel).ConfigureAwait(false);
            if (requests.Any(one => one.IsOpen))
            {
                using Deadline late = new(StepMax, setup.Time, cancel);
                foreach (PausedDatabase one in all.OrderBy(one => one.Identity, StringComparer.Ordinal)
                    .ThenBy(one => one.Name, StringComparer.Ordinal))
                {
                    await one.EnterQueueAsync(late.Token).ConfigureAwait(false);
                }

                await Task.WhenAll(Watched(requests).Select(one => one.WatchBeforePauseAsync(logs, late.Token)))
                    .ConfigureAwait(false);
                pause = await PauseAsync(all, requests, cancel).ConfigureAwait(false);
                Paused?.Invoke(pause);
                await Task.Delay(RestFactor * pause, setup.Time, cancel).ConfigureAwait(false);
            }

            using Deadline leaving = new(PauseMax, setup.Time, cancel);
            await Task.WhenAll(all.Select(one => one.LeaveQueueAsync(leaving.Token))).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Array.ForEach(requests, one => one.Fail(e));
            await CloseAsync().ConfigureAwait(false);
        }

        // Autovacuum skips a table that is locked.
        await Task.Delay(pause, setup.Time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Closes the connections. The next attempt opens them again.</summary>
    public Task CloseAsync() => CloseAsync([.. _databases.Keys]);

    private static string Unfinished(PausedDatabase database, PreparedBranch branch, FrozenLogs logs) =>
        $"{database.Name} has the prepared branch {branch.NativeName}, " + (logs.IsUncontrolled(branch)
            ? $"which cannot be paused: {OtherCoordinators.Describe(branch)}."
            : "whose transaction may have committed elsewhere. Recovery has to finish it first.");

    private async Task CloseAsync(DatabaseDefinition[] closed)
    {
        Task[] closing = [.. closed.Select(one => _databases[one].CloseAsync())];
        Array.ForEach(closed, one => _databases.Remove(one));
        await Task.WhenAll(closing).WaitAsync(PauseMax, setup.Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Opens the sessions before the pause, and rejects the requests that cannot succeed.</summary>
    private async Task<(PausedDatabase[] All, FrozenLogs Logs)> PrepareAsync(
        SnapshotRequest[] requests, CancellationToken cancel)
    {
        HashSet<DatabaseDefinition> deciders = [.. setup.Deciders()], read = [.. requests.SelectMany(r => r.Databases)];
        await CloseAsync([.. _databases.Keys.Where(
            one => _databases[one].HasFailed || !(deciders.Contains(one) || read.Contains(one)))])
            .ConfigureAwait(false);
        foreach (DatabaseDefinition added in deciders.Union(read).Except(_databases.Keys).ToArray())
        {
            _databases[added] = new PausedDatabase(added, setup);
        }

        using Deadline late = new(StepMax, setup.Time, cancel);
        PausedDatabase[] all = [.. _databases.Values];
        await Task.WhenAll(all.Select(one => one.PrepareAsync(
            deciders.Contains(one.Definition), setup.HoldsOutbox && read.Contains(one.Definition), late.Token)))
            .ConfigureAwait(false);
        FrozenLogs logs = await FrozenLogs.ReadAsync(all, late.Token).ConfigureAwait(false);
        await RejectImpossibleAsync(requests, logs, late.Token).ConfigureAwait(false);
        Dictionary<PausedDatabase, PreparedBranch[]> stuck = await ScanAsync(
            all.Where(one => _stuck.ContainsKey(one.Definition)), logs,
            (one, branch) => _stuck[one.Definition].Any(known => known.NativeName == branch.NativeName), late.Token)
            .ConfigureAwait(false);
        Array.ForEach(all, one => _stuck.Remove(one.Definition));
        RejectUnfinished(requests, stuck, logs);
        return (all, logs);
    }

    /// <summary>Returns how long commits were paused.</summary>
    private async Task<TimeSpan> PauseAsync(PausedDatabase[] all, SnapshotRequest[] requests, CancellationToken cancel)
    {
        long began = setup.Time.GetTimestamp();
        using Deadline late = new(PauseMax, setup.Time, cancel);
        Task<FrozenLogs> taking = TakeAsync(all, requests, late.Token);
        await ((Task)taking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using Deadline later = new(2 * PauseMax, setup.Time, CancellationToken.None);
        Task unlocking = Task.WhenAll(all.Select(one => one.UnlockAsync(later.Token)));
        await unlocking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        TimeSpan pause = setup.Time.GetElapsedTime(began);
        try
        {
            FrozenLogs logs = await taking.ConfigureAwait(false);
            await unlocking.ConfigureAwait(false);
            await Task.WhenAll(all.Select(one => one.RequireSameTablesAsync(later.Token))).ConfigureAwait(false);
            await RejectUncontrolledAsync(requests, ReadBy(requests), logs, later.Token).ConfigureAwait(false);
            await Task.WhenAll(Watched(requests).Select(one => one.WatchAsync(one.Watch.AfterPauseAsync, later.Token)))
                .ConfigureAwait(false);
            RejectSuspected(requests);
            Array.ForEach(requests, one => one.Succeed());
        }
        catch (CcrRefusedException e)
        {
            Array.ForEach(requests, one => one.Fail(e));
        }

        return pause < PauseMax ? pause : PauseMax;
    }

    private async Task<FrozenLogs> TakeAsync(PausedDatabase[] all, SnapshotRequest[] requests, CancellationToken cancel)
    {
        // A transaction that has added a message still has to decide.
        await Task.WhenAll(all.Select(one => one.LockOutboxAsync(cancel))).ConfigureAwait(false);
        await Task.WhenAll(all.Select(one => one.LockDecisionsAsync(cancel))).ConfigureAwait(false);
        FrozenLogs logs = await FrozenLogs.ReadAsync(all, cancel).ConfigureAwait(false);
        await RejectImpossibleAsync(requests, logs, cancel).ConfigureAwait(false);
        RejectUnfinished(requests, await WaitForBranchesAsync(all, requests, logs, cancel).ConfigureAwait(false), logs);

        // A branch that commits outside a watch is prepared at the scan next to it.
        PausedDatabase[] watched = [.. Watched(requests).Where(one => one.Watch.NeedsPause)];
        await Task.WhenAll(watched.Select(one => one.WatchAsync(one.Watch.BeginAsync, cancel))).ConfigureAwait(false);
        await RejectUncontrolledAsync(requests, watched is [] ? [] : ReadBy(requests), logs, cancel)
            .ConfigureAwait(false);
        await Task.WhenAll(requests.Where(one => one.IsOpen).Select(one => one.TakeAsync(cancel)))
            .ConfigureAwait(false);
        await RejectUncontrolledAsync(requests, watched, logs, cancel).ConfigureAwait(false);
        await Task.WhenAll(watched.Select(one => one.WatchAsync(one.Watch.EndAsync, cancel))).ConfigureAwait(false);
        return logs;
    }

    /// <summary>Returns the branches that may be half of a committed transaction, and have not ended in time.</summary>
    private async Task<Dictionary<PausedDatabase, PreparedBranch[]>> WaitForBranchesAsync(
        PausedDatabase[] all, SnapshotRequest[] requests, FrozenLogs logs, CancellationToken cancel)
    {
        long sinceMs = setup.Time.NowMs();
        Dictionary<PausedDatabase, PreparedBranch[]> left = await ScanAsync(
            ReadBy(requests), logs, (_, branch) => !branch.IsForeign || branch.IsOfNewerRelease, cancel)
            .ConfigureAwait(false);

        // A branch that is prepared later has no decision, and cannot get one.
        PreparedBranch[] known = [.. left.Values.SelectMany(some => some).Where(one => !logs.IsUncontrolled(one))];
        Guid[] actions = [.. known.Select(one => one.DecidedAt?.Action).OfType<Guid>().Distinct()];
        HashSet<Guid> committed = [.. (await Task.WhenAll(all.Select(one => one.CommittedAsync(actions, cancel)))
            .ConfigureAwait(false)).SelectMany(some => some)];
        HashSet<string> decided = [];
        foreach (PreparedBranch branch in known)
        {
            if ((branch.DecidedAt is { } place && committed.Contains(place.Action))
                || await logs.MayCommitAsync(branch, cancel).ConfigureAwait(false))
            {
                decided.Add(branch.NativeName);
            }
        }

        bool IsAwaited(PreparedBranch branch) => decided.Contains(branch.NativeName) || logs.IsUncontrolled(branch);
        for (left = left.Where(one => one.Value.Any(IsAwaited)).ToDictionary(); left.Count > 0;)
        {
            left = await ScanAsync(left.Keys, logs, (_, branch) => IsAwaited(branch), cancel).ConfigureAwait(false);
            if (left.Count == 0 || setup.Time.NowMs() - sinceMs > BranchWaitMs)
            {
                break;
            }

            await setup.Time.DelayAsync(ScanEveryMs, cancel).ConfigureAwait(false);
        }

        return left;
    }

    /// <summary>Returns the chosen branches of each database that has some.</summary>
    private async Task<Dictionary<PausedDatabase, PreparedBranch[]>> ScanAsync(
        IEnumerable<PausedDatabase> databases, FrozenLogs logs, Func<PausedDatabase, PreparedBranch, bool> isChosen,
        CancellationToken cancel)
    {
        PausedDatabase[] scanned = [.. databases];
        Dictionary<PausedDatabase, PreparedBranch[]> found = [];
        foreach ((PausedDatabase database, PreparedBranch[] branches) in
            scanned.Zip(await Task.WhenAll(scanned.Select(one => one.ScanAsync(cancel))).ConfigureAwait(false)))
        {
            branches.Where(logs.IsUncontrolled).ToList().ForEach(one => _others.Note(database.Definition, one));
            if (Array.FindAll(branches, one => isChosen(database, one)) is [_, ..] chosen)
            {
                found[database] = chosen;
            }
        }

        return found;
    }

    private IEnumerable<PausedDatabase> ReadBy(SnapshotRequest[] requests) =>
        requests.Where(one => one.IsOpen).SelectMany(one => one.Databases).Distinct().Select(one => _databases[one]);

    /// <summary>A snapshot of one database cannot be torn.</summary>
    private IEnumerable<PausedDatabase> Watched(SnapshotRequest[] requests) =>
        ReadBy([.. requests.Where(one => one.Databases.Length > 1)]);

    private void RejectSuspected(SnapshotRequest[] requests)
    {
        foreach (SnapshotRequest request in requests)
        {
            if (OtherCoordinators.WhySuspected(ReadBy([request])) is { } why)
            {
                request.Fail(SnapshotRequest.NotNow(why));
            }
        }
    }

    private async Task RejectUncontrolledAsync(
        SnapshotRequest[] requests, IEnumerable<PausedDatabase> scanned, FrozenLogs logs, CancellationToken cancel) =>
        RejectUnfinished(
            requests,
            await ScanAsync(scanned, logs, (_, branch) => logs.IsUncontrolled(branch), cancel).ConfigureAwait(false),
            logs);

    private async Task RejectImpossibleAsync(SnapshotRequest[] requests, FrozenLogs logs, CancellationToken cancel)
    {
        foreach (SnapshotRequest request in requests.Where(one => one.IsOpen))
        {
            if (await logs.WhyIncompleteAsync([.. ReadBy([request])], setup, cancel).ConfigureAwait(false) is { } why)
            {
                request.Fail(SnapshotRequest.Impossible(why));
            }
        }

        RejectUnfinished(requests, [], logs);
    }

    private void RejectUnfinished(
        SnapshotRequest[] requests, Dictionary<PausedDatabase, PreparedBranch[]> unfinished, FrozenLogs logs)
    {
        unfinished.ToList().ForEach(one => _stuck[one.Key.Definition] = one.Value);
        foreach (SnapshotRequest request in requests.Where(one => one.IsOpen))
        {
            if (_others.WhyImpossible(request.Databases, logs) is { } why)
            {
                request.Fail(SnapshotRequest.Impossible(why));
            }
            else if (ReadBy([request]).FirstOrDefault(unfinished.ContainsKey) is { } database)
            {
                request.Fail(SnapshotRequest.NotNow(Unfinished(database, unfinished[database][0], logs)));
            }
        }
    }
}
