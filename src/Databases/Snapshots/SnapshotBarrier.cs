using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Takes consistent snapshots of several databases (ADR 0039). A transaction is visible in only some of its databases
/// between its decision and its last commit. So the barrier stops all decisions, waits until no decided transaction has
/// a prepared branch, and lets the readers take their snapshots. One caller uses it at a time.
/// </summary>
internal sealed partial class SnapshotBarrier(SnapshotSetup setup)
{
    /// <summary>After a pause, no process may begin the next pause for this multiple of its length.</summary>
    private const int CooldownFactor = 3;

    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1), StepMax = TimeSpan.FromSeconds(10);

    private readonly Dictionary<DatabaseDefinition, PausedDatabase> _databases = [];
    private readonly OtherCoordinators _others = new(setup.Time);
    private readonly CoordinatorSigns _signs = new(setup);
    private volatile HashSet<DatabaseDefinition> _connected = [];

    /// <summary>Called with the length of each pause.</summary>
    public Action<TimeSpan>? Paused { get; set; }

    /// <summary>True if the barrier has no working session in this database. Any thread may call it.</summary>
    public bool Lacks(DatabaseDefinition database) => !_connected.Contains(database);

    /// <summary>
    /// Makes one attempt, and gives each request its outcome. It returns when the next pause may begin. The exported
    /// snapshots last until <see cref="EndSnapshotsAsync"/>, which has to follow.
    /// </summary>
    public async Task RunAsync(SnapshotRequest[] requests, CancellationToken cancel)
    {
        TimeSpan pause = default;
        _confined = [];
        try
        {
            (PausedDatabase[] all, FrozenLogs logs) = await PrepareAsync(requests, cancel).ConfigureAwait(false);
            if (requests.Any(one => one.IsOpen))
            {
                using Deadline deadline = new(StepMax, setup.Time, cancel);
                foreach (PausedDatabase one in all.OrderBy(one => one.Identity, StringComparer.Ordinal)
                    .ThenBy(one => one.Name, StringComparer.Ordinal))
                {
                    await one.EnterQueueAsync(deadline.Token).ConfigureAwait(false);
                }

                using Deadline opening = new(PauseMax, setup.Time, cancel);
                await Task.WhenAll(requests.Where(one => one.IsOpen).Select(one => one.OpenAsync(opening.Token))
                    .Append(ChooseWatchedAsync(requests, logs, deadline.Token))).ConfigureAwait(false);
            }

            if (requests.Any(one => one.IsOpen))
            {
                pause = await PauseAsync(all, requests, cancel).ConfigureAwait(false);
                Paused?.Invoke(pause);
                await Task.Delay(CooldownFactor * pause, setup.Time, cancel).ConfigureAwait(false);
            }

            using Deadline leaving = new(PauseMax, setup.Time, cancel);
            await Task.WhenAll(all.Select(one => one.LeaveQueueAsync(leaving.Token))).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Array.ForEach(requests, one => one.Fail(e));
            await CloseAsync().ConfigureAwait(false);
        }

        // Gives autovacuum time to run, because it skips a table that is locked.
        await Task.Delay(pause, setup.Time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Ends the exported snapshots. Those that were imported stay valid.</summary>
    public async Task EndSnapshotsAsync(CancellationToken cancel)
    {
        using Deadline deadline = new(PauseMax, setup.Time, cancel);
        Task ending = Task.WhenAll(_databases.Values.Select(one => one.EndSnapshotAsync(deadline.Token)));
        await ending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (ending.IsCompletedSuccessfully ? Task.CompletedTask : CloseAsync()).ConfigureAwait(false);
    }

    /// <summary>Closes the connections. The next attempt opens them again.</summary>
    public Task CloseAsync() => CloseAsync([.. _databases.Keys]);

    /// <summary>
    /// Returns the open requests whose snapshots could be inconsistent. A snapshot of one database cannot be.
    /// </summary>
    private static SnapshotRequest[] OverSeveralDatabases(SnapshotRequest[] requests) =>
        Array.FindAll(requests, one => one.IsOpen && one.Databases.Length > 1);

    private async Task CloseAsync(DatabaseDefinition[] closed)
    {
        Task[] closing = [.. closed.Select(one => _databases[one].CloseAsync())];
        Array.ForEach(closed, one => _databases.Remove(one));
        _connected = [.. _connected.Except(closed)];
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

        using Deadline deadline = new(StepMax, setup.Time, cancel);
        PausedDatabase[] all = [.. _databases.Values];
        await Task.WhenAll(all.Select(one => one.PrepareAsync(
            deciders.Contains(one.Definition), requests.Any(request => request.LockedOutboxes.Contains(one.Definition)),
            deadline.Token))).ConfigureAwait(false);
        _connected = [.. _databases.Keys];
        FrozenLogs logs = await FrozenLogs.ReadAsync(all, deadline.Token).ConfigureAwait(false);
        await RejectImpossibleAsync(requests, logs, deadline.Token).ConfigureAwait(false);
        Dictionary<PausedDatabase, PreparedBranch[]> stuck = await ScanAsync(
            all.Where(one => _stuck.ContainsKey(one.Definition)), logs,
            (one, branch) => _stuck[one.Definition].Any(known => known.NativeName == branch.NativeName), deadline.Token)
            .ConfigureAwait(false);
        Array.ForEach(all, one => _stuck.Remove(one.Definition));
        RejectUnfinished(requests, stuck, logs);
        return (all, logs);
    }

    private async Task ChooseWatchedAsync(SnapshotRequest[] requests, FrozenLogs logs, CancellationToken cancel)
    {
        await _signs.LookAsync([.. ReadBy(OverSeveralDatabases(requests))], logs, isAfterPause: false, cancel)
            .ConfigureAwait(false);
        Array.ForEach(
            OverSeveralDatabases(requests), one => one.IsWatched = one.NeedsQuiet || SignFor(one, logs) is not null);
        _confined = Watched(requests).Any() ? [] : _signs.ConfinedLogs(logs);
        await Task.WhenAll(Watched(requests).Select(one => one.WatchBeforePauseAsync(logs, cancel)))
            .ConfigureAwait(false);
    }

    /// <summary>Returns how long commits were paused.</summary>
    private async Task<TimeSpan> PauseAsync(PausedDatabase[] all, SnapshotRequest[] requests, CancellationToken cancel)
    {
        long began = setup.Time.GetTimestamp();
        using Deadline deadline = new(PauseMax, setup.Time, cancel);
        Task<FrozenLogs> taking = TakeAsync(all, requests, deadline.Token);
        await ((Task)taking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using Deadline afterPause = new(2 * PauseMax, setup.Time, CancellationToken.None);
        Task unlocking = Task.WhenAll(all.Select(one => one.UnlockAsync(afterPause.Token)));
        Task sameTables = taking.IsCompletedSuccessfully
            ? Task.WhenAll(all.Select(one => one.RequireSameTablesAsync(afterPause.Token)))
            : Task.CompletedTask;
        await unlocking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        TimeSpan pause = setup.Time.GetElapsedTime(began);
        await sameTables.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            FrozenLogs logs = await taking.ConfigureAwait(false);
            await unlocking.ConfigureAwait(false);
            await sameTables.ConfigureAwait(false);
            await RejectUncontrolledAsync(requests, ReadBy(requests), logs, afterPause.Token).ConfigureAwait(false);
            await Task.WhenAll(
                    Watched(requests).Select(one => one.WatchAsync(one.Watch.AfterPauseAsync, afterPause.Token)))
                .ConfigureAwait(false);
            await _signs
                .LookAsync([.. ReadBy(OverSeveralDatabases(requests))], logs, isAfterPause: true, afterPause.Token)
                .ConfigureAwait(false);
            RejectSuspected(requests, logs);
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
        // The outboxes are locked first, because a transaction that has added a message still has to write its
        // decision.
        await Task.WhenAll(all.Select(one => one.LockOutboxAsync(cancel))).ConfigureAwait(false);
        await Task.WhenAll(all.Select(one => one.LockDecisionsAsync(cancel))).ConfigureAwait(false);
        FrozenLogs logs = await FrozenLogs.ReadAsync(all, cancel).ConfigureAwait(false);
        await RejectImpossibleAsync(requests, logs, cancel).ConfigureAwait(false);
        RejectUnfinished(requests, await WaitForBranchesAsync(all, requests, logs, cancel).ConfigureAwait(false), logs);

        // A branch that commits before or after the watch's readings is still prepared at the adjacent scan.
        PausedDatabase[] watched = [.. Watched(requests).Where(one => one.Watch.NeedsPause)];
        await Task.WhenAll(watched.Select(one => one.WatchAsync(one.Watch.BeginAsync, cancel))).ConfigureAwait(false);
        await RejectUncontrolledAsync(requests, watched is [] ? [] : ReadBy(requests), logs, cancel)
            .ConfigureAwait(false);
        await Task.WhenAll(requests.Where(one => one.IsOpen).Select(one => one.TakeAsync(DatabasesOf(one), cancel)))
            .ConfigureAwait(false);
        await RejectUncontrolledAsync(requests, watched, logs, cancel).ConfigureAwait(false);
        await Task.WhenAll(watched.Select(one => one.WatchAsync(one.Watch.EndAsync, cancel))).ConfigureAwait(false);
        return logs;
    }

    private IEnumerable<PausedDatabase> ReadBy(SnapshotRequest[] requests) =>
        requests.Where(one => one.IsOpen).SelectMany(one => one.Databases).Distinct().Select(one => _databases[one]);

    private PausedDatabase[] DatabasesOf(SnapshotRequest request) =>
        Array.ConvertAll(request.Databases, one => _databases[one]);

    private IEnumerable<PausedDatabase> Watched(SnapshotRequest[] requests) =>
        ReadBy(Array.FindAll(requests, one => one.IsWatched));

    private string? SignFor(SnapshotRequest request, FrozenLogs logs) => _signs.In(DatabasesOf(request), logs);

    /// <summary>
    /// Rejects each request for which another program may have been active in two databases. A snapshot can split only
    /// such a transaction.
    /// </summary>
    private void RejectSuspected(SnapshotRequest[] requests, FrozenLogs logs)
    {
        foreach (SnapshotRequest request in OverSeveralDatabases(requests))
        {
            string? sign = SignFor(request, logs);
            if (Array.FindAll(DatabasesOf(request), one => request.IsWatched ? !one.Watch.IsQuiet : sign is not null)
                is [var first, var second, ..])
            {
                request.Fail(SnapshotRequest.NotNow(
                    $"Another program may have committed a transaction over {first.Name} and {second.Name} meanwhile. "
                    + (request.IsWatched ? "Neither database was quiet. " : "")
                    + (sign ?? "The reader requires quiet databases, or has recently seen such a program.")));
            }
        }
    }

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
}
