using System.Collections.Concurrent;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using BranchEnd = Ccr.Resources.Xa.BranchEnd;

namespace Ccr.Resources.Databases;

/// <content>A failover can lose decisions, but those that are there are true (ADR 0030).</content>
internal sealed partial class StoreDatabases
{
    /// <summary>
    /// Commits the branches of a slot that have a commit decision. It rolls nothing back, and writes no decision. The
    /// caller must know that the store is no clone. Returns the number of branches.
    /// </summary>
    /// <param name="slot">It has no living owner.</param>
    /// <param name="logged">The commit records in its log.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task<int> CommitDecidedAsync(SlotRow slot, IEnumerable<LogCommit> logged, CancellationToken cancel)
    {
        Dictionary<string, DatabaseDefinition> found = Match(slot);
        IReadOnlyList<(string Database, PreparedBranch Branch)> shown = await ScanAsync(cancel).ConfigureAwait(false);
        (DatabaseDefinition Database, PreparedBranch Prepared, Branch Branch)[] own =
        [
            .. from listed in found
               join one in shown on listed.Value.Name equals one.Database
               where one.Branch.MayBeEnded && StoreBranches.EpochOf(one.Branch, slot.Log) <= slot.Epoch
               let claim = Claim.Of(one.Branch, slot.Identity, listed.Key)
               where claim is not null
               select (listed.Value, one.Branch, claim.Branch),
        ];
        if (own.Length == 0)
        {
            return 0;
        }

        Guid[] actions = [.. own.Select(one => one.Prepared.DecidedAt?.Action).OfType<Guid>().Distinct()];
        HashSet<Guid> decided = await ReadCommitsAsync(actions, cancel).ConfigureAwait(false);
        HashSet<Branch> inLog =
            [.. logged.SelectMany(commit => commit.Servers.Select(one => new Branch(commit.Action, one.Branch)))];
        ILookup<DatabaseDefinition, string> due = own
            .Where(one => inLog.Contains(one.Branch)
                || (one.Prepared.DecidedAt is { } at && decided.Contains(at.Action)))
            .ToLookup(one => one.Database, one => one.Prepared.NativeName);
        int committed = 0;
        await AskAllAsync(
            async (database, kind, connection, late) =>
            {
                foreach (string name in due[database])
                {
                    EndResult end =
                        await kind.Dialect.CommitPreparedAsync(connection, name, late).ConfigureAwait(false);
                    Interlocked.Add(ref committed, end.End == BranchEnd.Done ? 1 : 0);
                }
            },
            cancel).ConfigureAwait(false);
        return committed;
    }

    private async Task<HashSet<Guid>> ReadCommitsAsync(Guid[] actions, CancellationToken cancel)
    {
        ConcurrentQueue<Guid> decided = [];
        await AskAllAsync(
            async (_, kind, connection, late) =>
            {
                if (actions.Length > 0 && kind.Rows is { } table
                    && await table.CommittedAsync(connection, actions, late).ConfigureAwait(false) is [_, ..] rows)
                {
                    // A row can be visible before a synchronous standby has it (ADR 0012).
                    await kind.Dialect.AwaitStandbysAsync(connection, late).ConfigureAwait(false);
                    rows.ToList().ForEach(decided.Enqueue);
                }
            },
            cancel).ConfigureAwait(false);
        return [.. decided];
    }
}
