using System.Collections.Concurrent;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A branch that recovery has found prepared.</summary>
/// <param name="Names">Its names in the database. Only a branch of assisted mode has several.</param>
/// <param name="DecideAsync">Returns whether it commits, or null and the reason why that cannot be told now.</param>
/// <param name="Report">Gets the result. Several branches may report at the same time.</param>
internal sealed record UnfinishedBranch(
    IReadOnlyList<string> Names,
    Func<CancellationToken, Task<(bool? Commits, string WhyNot)>> DecideAsync,
    Action<FinishResult> Report)
{
    /// <summary>The session that has prepared it; 0 if that is unknown.</summary>
    public int Session { get; init; }
}

/// <param name="Commits">The decision. Null if the branch was not touched.</param>
/// <param name="Ended">How many of its names the database has confirmed as ended.</param>
/// <param name="WhyNot">Null unless the decision or the result is unknown.</param>
internal sealed record FinishResult(bool? Commits, int Ended, string? WhyNot);

/// <summary>
/// Commits or rolls back prepared branches. It touches none without a final decision, and counts one as ended only by
/// the database's confirmation. Whether a missing branch was ended by somebody else is left to the next scan.
/// </summary>
internal static class BranchFinisher
{
    /// <summary>Returns the branches that their owners' sessions still hold, as only MySQL and MariaDB do.</summary>
    public static async Task<UnfinishedBranch[]> FinishAsync(
        IDatabase database, IEnumerable<UnfinishedBranch> branches, CancellationToken stop)
    {
        ConcurrentQueue<UnfinishedBranch> waiting = new(branches), missing = [];
        await Task.WhenAll(Enumerable.Range(0, DatabaseLimits.ConnectionsMax).Select(async _ =>
        {
            while (waiting.TryDequeue(out UnfinishedBranch? branch))
            {
                stop.ThrowIfCancellationRequested();
                FinishResult result = await FinishAsync(database, branch, stop).ConfigureAwait(false);
                branch.Report(result);
                if (result.WhyNot is null && result.Ended < branch.Names.Count && database.EndsOwnersFirst)
                {
                    missing.Enqueue(branch);
                }
            }
        })).ConfigureAwait(false);
        return missing.IsEmpty ? [] : await EndOwnersAsync(database, missing, stop).ConfigureAwait(false);
    }

    private static async Task<FinishResult> FinishAsync(
        IDatabase database, UnfinishedBranch branch, CancellationToken cancel)
    {
        FinishResult result = new(null, 0, null);
        try
        {
            (bool? commits, string whyNot) = await branch.DecideAsync(cancel).ConfigureAwait(false);
            result = new(commits, 0, commits is null ? whyNot : null);
            foreach (string name in commits is null ? [] : branch.Names)
            {
                EndResult end = await database.EndAsync(name, commits == true, cancel).ConfigureAwait(false);
                result = end.End == BranchEnd.Done ? result with { Ended = result.Ended + 1 }
                    : end.End == BranchEnd.Unknown ? result with { WhyNot = end.Refusal.Text }
                    : result;
            }

            return result;
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            return result with { WhyNot = database.Explain(e) };
        }
    }

    /// <summary>These servers report a held branch as missing. So a session is ended only after another scan.</summary>
    private static async Task<UnfinishedBranch[]> EndOwnersAsync(
        IDatabase database, IEnumerable<UnfinishedBranch> missing, CancellationToken cancel)
    {
        HashSet<string> shown =
            [.. (await database.ScanAsync(cancel).ConfigureAwait(false)).Select(one => one.NativeName)];
        UnfinishedBranch[] held = [.. missing.Where(one => one.Names.Any(shown.Contains))];
        foreach (int session in held.Select(one => one.Session).Where(one => one != 0).Distinct())
        {
            if (await database.StateOfBackendAsync(session, cancel).ConfigureAwait(false) == BackendState.InTransaction)
            {
                await database.EndBackendAsync(session, cancel).ConfigureAwait(false);
            }
        }

        return held;
    }
}
