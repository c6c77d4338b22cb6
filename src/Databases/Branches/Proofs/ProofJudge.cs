using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Contracts.Standbys;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Proofs;

/// <summary>
/// Compares the proofs for one database with the stamps that its server has kept, and reports a loss (ADR 0046). Their
/// writers may have ended, and their lists of commits with them.
/// </summary>
internal sealed class ProofJudge(XaDatabase database, ProofWriter writer, ProofKeeper keeper)
{
    /// <summary>After a failover, a process that still runs needs some seconds to name its lost transactions.</summary>
    private const int OwnerFirstMs = 10_000;

    /// <summary>
    /// Since when each row has been known to be open or lost, and the server's position at that time.
    /// </summary>
    private Dictionary<Guid, Sighting> _seen = [];

    private bool _hasPruned;

    private enum State
    {
        /// <summary>It is about another database with the same hash, or about one that was dropped.</summary>
        Foreign,

        Kept,

        /// <summary>The server has its commits, and a standby may not.</summary>
        Open,

        Lost,
    }

    /// <summary>The server that was last compared. Null before the first comparison.</summary>
    public ServerTimeline? Compared { get; private set; }

    /// <summary>The series that the last comparison has found to be about this database.</summary>
    public HashSet<(ushort, uint, bool)> Claimed { get; private set; } = [];

    /// <summary>True until a standby has caught up, or a loss is recorded.</summary>
    public bool IsPending => _seen.Count > 0;

    private StandbyWatch Watch => database.Standbys!;

    private IDecisionStore Store => database.Decider.Store;

    /// <summary>
    /// Returns the rows that have a successor or are to be deleted. Null if the database has not answered.
    /// </summary>
    /// <param name="rows">Proofs for this database, and gaps. They were read before this call.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task<Dictionary<Guid, Guid?>?> JudgeAsync(Guid[] rows, CancellationToken cancel)
    {
        Facts? facts = null;
        if (!await keeper.Tables.TryUseAsync(
                database,
                async (connection, limit) => facts = await ReadAsync(connection, rows, limit).ConfigureAwait(false),
                cancel).ConfigureAwait(false))
        {
            return null;
        }

        (StandbyWatch.View view, long nowMs) = (facts!.View, database.Time.NowMs());
        ILookup<State, Guid> states = rows.ToLookup(row => StateOf(row, facts));
        _seen = states[State.Open].Concat(states[State.Lost]).ToDictionary(
            row => row,
            row => _seen.GetValueOrDefault(row) is { } seen && seen.Reign == view.Reign
                && seen.IsLost == states[State.Lost].Contains(row)
                    ? seen
                    : new(view.Reign, view.Flushed, nowMs, states[State.Lost].Contains(row)));
        Claimed = [.. rows.Except(states[State.Foreign]).Select(row => CommitProof.OfKey(row).Series)];
        Dictionary<Guid, Guid?> changes = [];
        TakeKept([.. states[State.Kept]], view, changes);
        Guid[] open = TakeOpen(states[State.Open], view, changes);
        Guid[] lost = await TakeLostAsync([.. states[State.Lost]], facts, changes, cancel).ConfigureAwait(false);
        Watch.Inherited = lost is [_, ..] ? TextOfLoss(lost, facts)
            : open.Any(row => !IsOwn(row))
                ? $"Another process has committed in {database.Name} without a standby, which has not caught up yet. "
                    + "Its promotion can split transactions. If you have removed it, this ends within 10 minutes."
            : null;
        foreach ((Guid row, Guid? next) in changes)
        {
            _seen.Remove(row);
            writer.Settle(CommitProof.OfKey(row), next is { } key ? CommitProof.OfKey(key) : null);
        }

        Compared = view.Timeline;
        return changes;
    }

    private static bool IsGap(Guid row) => CommitProof.PrefixOf(row) == StandbyGap.Prefix;

    private static DateTimeOffset TimeOf(Guid row) =>
        IsGap(row) ? StandbyGap.OfKey(row).Since : CommitProof.OfKey(row).At;

    private bool IsOwn(Guid row) => !IsGap(row) && writer.Own.Any(one => one.Series == CommitProof.OfKey(row).Series);

    /// <summary>
    /// A replica would lack stamps that its primary has, so the server must be a primary before and after.
    /// </summary>
    private async Task<Facts> ReadAsync(DbConnection connection, Guid[] rows, CancellationToken limit)
    {
        await database.Dialect.RequirePrimaryAsync(connection, limit).ConfigureAwait(false);
        await Watch.RefreshAsync(connection, limit).ConfigureAwait(false);
        StandbyWatch.View view = Watch.Latest!;
        uint identity = await ProofKeeper.IdentityAsync(database, connection, limit).ConfigureAwait(false);
        CommitProof[] proofs = [.. rows.Where(row => !IsGap(row)).Select(CommitProof.OfKey)];
        List<CommitProof> stamps = [];
        if (proofs is [_, ..] && await Store.MayReadAsync(connection, limit).ConfigureAwait(false))
        {
            // All stamps are read once, to delete the old ones, and again to date a loss.
            IEnumerable<uint?> writers = !_hasPruned || _seen.Values.Any(one => one.IsLost)
                ? [null]
                : proofs.Select(one => (uint?)one.Writer).Distinct();
            foreach (uint? one in writers)
            {
                stamps.AddRange((await Store
                    .ReadKeysAsync(connection, CommitProof.RangeOf(CommitProof.StampPrefix, writer.Subject, one), limit)
                    .ConfigureAwait(false)).Select(CommitProof.OfKey));
            }

            DateTimeOffset oldest = database.Time.GetUtcNow() - CommitProof.StampLife;
            _hasPruned = true;
            _ = keeper.Tables.ChangeAsync(
                database, [], [.. stamps.Where(one => one.At < oldest).Take(1_000).Select(one => one.StampKey)]);
        }

        await database.Dialect.RequirePrimaryAsync(connection, limit).ConfigureAwait(false);
        return new(view, identity, stamps.ToLookup(one => one.Writer));
    }

    private State StateOf(Guid row, Facts facts)
    {
        ServerTimeline now = facts.View.Timeline;
        if (IsGap(row))
        {
            StandbyGap gap = StandbyGap.OfKey(row);
            return gap.PromotionsUntil(database.Name, now) switch
            {
                < 0 => State.Foreign,
                0 => gap.IsOpen ? State.Open : State.Kept,
                _ => gap.IsKeptBy(database.Name, now) ? State.Kept : State.Lost,
            };
        }

        CommitProof proof = CommitProof.OfKey(row);
        bool isOwn = proof.Identity == facts.Identity || proof.Identity == keeper.ApplicationIdentity;
        if (proof.Kind == ProofKind.Unstamped)
        {
            return !isOwn ? State.Foreign : proof.Writer == CommitProof.WriterOf(now.Term) ? State.Open : State.Lost;
        }

        // The standbys of an earlier primary no longer matter.
        return facts.StampOf(proof) is not { } stamp ? isOwn ? State.Lost : State.Foreign
            : stamp.Number < proof.Number ? State.Lost
            : proof.Kind == ProofKind.Open && stamp.Identity == CommitProof.IdentityOf(now.Term) ? State.Open
            : State.Kept;
    }

    /// <summary>
    /// A server that loses an earlier stamp loses the latest one too. So only that one's proof has to stay.
    /// </summary>
    private void TakeKept(Guid[] kept, StandbyWatch.View view, Dictionary<Guid, Guid?> changes)
    {
        Guid own = writer.Own.OrderBy(one => one.Number).LastOrDefault().Key;
        Guid[] proofs = [.. kept.Where(row => !IsGap(row) && keeper.IsHeld(row))];
        DateTimeOffset latest = proofs is [] ? default : proofs.Max(TimeOf);
        foreach (Guid row in kept)
        {
            if ((TimeOf(row) < latest && row != own)
                || (IsGap(row) && StandbyGap.OfKey(row).PromotionsUntil(database.Name, view.Timeline) > 0))
            {
                changes[row] = null;
            }
            else if (!IsGap(row) && CommitProof.OfKey(row) is { Kind: ProofKind.Open } proof)
            {
                changes[row] = (proof with { Kind = ProofKind.Settled }).Key;
            }
        }
    }

    /// <summary>
    /// Returns the rows that stay open. This process may never have seen the standby that was left out.
    /// </summary>
    private Guid[] TakeOpen(IEnumerable<Guid> open, StandbyWatch.View view, Dictionary<Guid, Guid?> changes)
    {
        foreach (Guid row in Watch.WhyLeftOut is null ? open : [])
        {
            bool hasCaughtUp = view.HasStandbys && view.Confirmed >= _seen[row].Position;
            bool isRemoved = !view.HasStandbys && (view.IgnoresAny
                || (database.Time.GetUtcNow() - TimeOf(row)).TotalMilliseconds >= KnownStandby.ForgottenMs);
            if (IsGap(row) && (hasCaughtUp || isRemoved))
            {
                changes[row] = StandbyGap.OfKey(row).ClosedAt(view.Flushed).Key;
            }
            else if (!IsGap(row) && CommitProof.OfKey(row) is var proof && (hasCaughtUp || isRemoved))
            {
                // Without a stamp, only the row itself shows that a removed standby must not be promoted.
                changes[row] = proof.Kind == ProofKind.Open ? (proof with { Kind = ProofKind.Settled }).Key
                    : isRemoved ? row
                    : null;
            }
        }

        return [.. open.Except(changes.Keys)];
    }

    /// <summary>Returns the rows whose loss is not recorded yet.</summary>
    private async Task<Guid[]> TakeLostAsync(
        Guid[] lost, Facts facts, Dictionary<Guid, Guid?> changes, CancellationToken cancel)
    {
        Guid[] named = Array.FindAll(lost, IsOwn);
        foreach (CommitProof proof in named.Select(CommitProof.OfKey))
        {
            writer.Lost(proof, facts.StampOf(proof)?.Number ?? 0);
        }

        using Deadline deadline = new(DatabaseLimits.Patience, database.Time, cancel);
        if (named is [_, ..])
        {
            await database.Repair.ReportLossAsync(keeper.Client, deadline.Token).ConfigureAwait(false);
        }

        Array.ForEach(Array.FindAll(named, row => TimeOf(row) <= Watch.Ended.ReportedAt), row => changes[row] = null);
        lost = [.. lost.Except(changes.Keys)];
        if (!lost.Any(row => database.Time.NowMs() - _seen[row].AtMs >= OwnerFirstMs))
        {
            return lost;
        }

        Watch.Inherited = TextOfLoss(lost, facts);
        await database.Repair.ReportAsync(keeper.Client, Watch.Inherited, deadline.Token).ConfigureAwait(false);
        Array.ForEach(lost, row => changes[row] = null);
        return [];
    }

    /// <summary>The loss has begun after the latest stamp that the server has from before it.</summary>
    private string TextOfLoss(Guid[] lost, Facts facts)
    {
        DateTimeOffset first = lost.Min(TimeOf);
        DateTimeOffset? from = lost.All(row => IsGap(row) || CommitProof.OfKey(row).Kind == ProofKind.Unstamped)
            ? first
            : facts.Stamps.SelectMany(one => one).Where(one => one.At < first).Max(one => (DateTimeOffset?)one.At);
        return $"A failover of {database.Name} or a restore has left a server that seems to be behind. "
            + (from is { } at
                ? $"The transactions from {EndedBranches.TextOf(at)} UTC until the failover "
                : $"The transactions before the failover, such as those of {EndedBranches.TextOf(first)} UTC, ")
            + "may be missing there, while other databases keep them and their messages were sent. Compare the data.";
    }

    private sealed record Sighting(Reign Reign, long Position, long AtMs, bool IsLost);

    private sealed record Facts(StandbyWatch.View View, uint Identity, ILookup<uint, CommitProof> Stamps)
    {
        public CommitProof? StampOf(CommitProof proof) =>
            Stamps[proof.Writer].OrderBy(one => one.Number).Select(one => (CommitProof?)one).LastOrDefault();
    }
}
