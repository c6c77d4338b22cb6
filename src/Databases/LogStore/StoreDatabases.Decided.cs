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
    /// <param name="slot">A slot without a living owner.</param>
    /// <param name="logged">The commit records in the slot's log.</param>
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
        DecisionLookup lookup = new(() => All.Select(one => new KnownDatabase(Catalog[one])), []);
        (Dictionary<Guid, KnownDatabase> decided, _) =
            await lookup.ReadCommitsAsync(own.Select(one => one.Prepared), Time, cancel).ConfigureAwait(false);
        HashSet<Branch> inLog =
            [.. logged.SelectMany(commit => commit.Servers.Select(one => new Branch(commit.Action, one.Branch)))];
        int committed = 0;
        await Catalog.AskAllAsync(
            (database, deadline) => BranchFinisher.FinishAsync(
                database,
                own.Where(one => one.Database.Name == database.Name).Select(one => new UnfinishedBranch(
                    [one.Prepared.NativeName],
                    stop => DecideAsync(one.Branch, one.Prepared.DecidedAt, stop),
                    result => Interlocked.Add(ref committed, result.Ended))),
                deadline),
            cancel).ConfigureAwait(false);
        return committed;

        async Task<(bool?, string)> DecideAsync(Branch branch, DecisionPlace? place, CancellationToken stop)
        {
            // A row can be visible before a synchronous standby has it, so it is confirmed (ADR 0012).
            bool commits = inLog.Contains(branch)
                || (place is not null && decided.GetValueOrDefault(place.Action)?.Database?.Decisions is { } decider
                    && await decider.CommitsAsync(place.Action, stop).ConfigureAwait(false));
            return (commits ? true : null, "");
        }
    }
}
