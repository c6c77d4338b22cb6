using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <content>The prepared branches that a snapshot waits for, or that prevent it.</content>
internal sealed partial class SnapshotBarrier
{
    private const int BranchWaitMs = 250, ScanEveryMs = 1;

    /// <summary>The branches that have outlasted a pause. No further pause is tried while they are there.</summary>
    private readonly Dictionary<DatabaseDefinition, PreparedBranch[]> _stuck = [];

    /// <summary>
    /// The logs that use only one database of this attempt, so that their branches need no wait. If their marks show a
    /// second database after the pause, the attempt fails. Quiet databases would prove nothing about a branch that was
    /// ignored, so the set is empty if the attempt needs them.
    /// </summary>
    private HashSet<ulong> _confined = [];

    private static string Unfinished(PausedDatabase database, PreparedBranch branch, FrozenLogs logs) =>
        $"{database.Name} has the prepared branch {branch.NativeName}, " + (logs.IsUncontrolled(branch)
            ? $"which cannot be paused: {OtherCoordinators.Describe(branch)}. {OtherCoordinators.Advice}"
            : "whose transaction may have committed elsewhere. Recovery has to finish it first.");

    /// <summary>Returns the branches that may be part of a committed transaction, and have not ended in time.</summary>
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
        foreach ((PausedDatabase database, PreparedBranch[] shown) in
            scanned.Zip(await Task.WhenAll(scanned.Select(one => one.ScanAsync(cancel))).ConfigureAwait(false)))
        {
            PreparedBranch[] branches = Array.FindAll(shown, one => !IsConfined(one));
            Array.ForEach(branches, one => _signs.Note(database, one, logs));
            branches.Where(logs.IsUncontrolled).ToList().ForEach(one => _others.Note(database.Definition, one));
            if (Array.FindAll(branches, one => isChosen(database, one)) is [_, ..] chosen)
            {
                found[database] = chosen;
            }
        }

        return found;
    }

    /// <summary>The marks that would show an old branch's other databases may have been deleted.</summary>
    private bool IsConfined(PreparedBranch branch) => FrozenLogs.LogOf(branch) is { } log && _confined.Contains(log)
        && !(branch.Age?.TotalMilliseconds > OtherCoordinators.KeptMs);

    private async Task RejectUncontrolledAsync(
        SnapshotRequest[] requests, IEnumerable<PausedDatabase> scanned, FrozenLogs logs, CancellationToken cancel) =>
        RejectUnfinished(
            requests,
            await ScanAsync(scanned, logs, (_, branch) => logs.IsUncontrolled(branch), cancel).ConfigureAwait(false),
            logs);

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
                request.Unfinished?.UnionWith(unfinished[database].Select(one => one.NativeName));
                if (request.Unfinished is null)
                {
                    request.Fail(SnapshotRequest.NotNow(Unfinished(database, unfinished[database][0], logs)));
                }
            }
        }
    }
}
