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
    private const int AbandonedMs = 5_000, WatchMs = 10_000;

    private Dictionary<string, Sighting> _seen = [];
    private long _untilMs;

    public StandaloneDatabase Database => database;

    /// <summary>The last scan, with the work that has followed from it.</summary>
    public Task Turn { get; private set; } = Task.CompletedTask;

    /// <summary>This process has left branches here.</summary>
    public bool HasOwn { get; set; }

    /// <summary>Scans for some seconds, because a PREPARE may be on its way.</summary>
    public void Watch() => Volatile.Write(ref _untilMs, recovery.Time.NowMs() + WatchMs);

    /// <summary>Starts a turn if one is due. A database that does not answer holds up no other.</summary>
    public void Tick(CancellationToken stop)
    {
        if (Turn.IsCompleted && recovery.Time.NowMs() < Volatile.Read(ref _untilMs))
        {
            Turn = TurnAsync(isLast: false, stop);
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
        }
        catch (Exception)
        {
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
            (branch, _) => FinishAsync(branch, stop)).ConfigureAwait(false);
    }

    private Sighting SightingOf(PreparedBranch branch, long now) => new(
        now, new FailureLog(why => DatabasesLog.StandaloneWaits(logger, database.Name, branch.NativeName, why)));

    /// <summary>An own transaction may have ended since the scan, so it has to be seen twice.</summary>
    private bool IsDue(PreparedBranch branch, long now, bool isLast)
    {
        long seenForMs = now - _seen[branch.NativeName].SinceMs;
        return recovery.IsOwn(branch.Managed!)
            ? (isLast || seenForMs > 0) && !recovery.IsActive(branch.Managed!.Action)
            : !isLast && Math.Max(seenForMs, branch.Age?.TotalMilliseconds ?? 0) >= AbandonedMs;
    }

    private async ValueTask FinishAsync(PreparedBranch branch, CancellationToken stop)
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
        }
        else if (end.End != BranchEnd.Unknown && database.Database.EndsOwnersFirst && !recovery.IsOwn(name)
            && name.DeciderOrigin is not null)
        {
            await EndOwnerAsync(branch, name, cancel).ConfigureAwait(false);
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
            await decider.SettleAsync(DecisionTable.KeyOf(name), new ServerOrigin(name.DeciderOrigin.Value), cancel)
                .ConfigureAwait(false),
            $"Its deciding database {decider.Name} has failed over, or is a restored copy or a clone, and may lack the "
            + "decision. See 'ccrctl orphans' and 'ccrctl resolve-orphan'.");
    }

    /// <summary>MariaDB keeps a branch for the session that has prepared it, also if that process is paused.</summary>
    private async Task EndOwnerAsync(PreparedBranch branch, XaName name, CancellationToken cancel)
    {
        IReadOnlyList<PreparedBranch> shown = await database.Database.ScanAsync(cancel).ConfigureAwait(false);
        if (shown.Any(one => one.NativeName == branch.NativeName))
        {
            await database.Database.UseAsync(
                async connection =>
                {
                    await database.Kind.Store!.EndSessionsAsync(connection, [StandaloneIdentity.TagOf(name)], cancel)
                        .ConfigureAwait(false);
                    return true;
                },
                cancel).ConfigureAwait(false);
        }
    }

    private sealed record Sighting(long SinceMs, FailureLog Waits);
}
