using System.Collections.Concurrent;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A branch that recovery has found prepared.</summary>
/// <param name="Names">The branch's names in the database. Only a branch of assisted mode has several.</param>
/// <param name="DecideAsync">
/// Returns whether the branch commits, or null and the reason why the outcome is unknown now.
/// </param>
/// <param name="Report">Called with the result. Several branches may report at the same time.</param>
internal sealed record UnfinishedBranch(
    IReadOnlyList<string> Names,
    Func<CancellationToken, Task<(bool? Commits, string WhyNot)>> DecideAsync,
    Action<FinishResult> Report)
{
    /// <summary>The session that has prepared the branch, or 0 if it is unknown.</summary>
    public int Session { get; init; }
}

/// <param name="Commits">The decision. Null if the branch was not touched.</param>
/// <param name="Ended">How many of the branch's names the database has confirmed as ended.</param>
/// <param name="WhyNot">Why the decision or the result is unknown, or null if both are known.</param>
internal sealed record FinishResult(bool? Commits, int Ended, string? WhyNot);

/// <summary>
/// Commits or rolls back prepared branches. It touches no branch without a final decision. A branch counts as ended
/// only when the database confirms that. The next scan shows whether somebody else has ended a missing branch.
/// </summary>
internal static class BranchFinisher
{
    /// <summary>
    /// Finishes the branches, and returns those that their owners' sessions still hold. Only sessions of MySQL and
    /// MariaDB hold prepared branches.
    /// </summary>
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

    /// <summary>
    /// Ends the sessions that hold branches. MySQL and MariaDB report a held branch as missing, so a session is ended
    /// only if another scan still lists its branch.
    /// </summary>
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
