using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>Finds the outcome of a one-phase commit whose response was lost, by its transaction ID (SEM-5).</summary>
/// <param name="branch">The branch, which has released its connection.</param>
/// <param name="commit">What the server returned before the commit.</param>
/// <param name="sent">The timestamp of the commit.</param>
/// <param name="before">The last reading of the server before the commit, if the server has had a standby.</param>
internal sealed class LostCommit(XaBranch branch, OnePhaseResult commit, long sent, ServerLook? before)
{
    private readonly OutcomeQuestion _question = new(branch);

    private XaDialect Dialect => branch.Where.Dialect;

    /// <summary>Returns whether the transaction has committed, or null if the outcome is unknown.</summary>
    public async Task<bool?> QueryOutcomeAsync(CancellationToken cancellation) => commit.Note.Xid == 0 ? null
        : (await _question.RepeatAsync(QueryOnceAsync, cancellation).ConfigureAwait(false))?.Committed;

    private Task<AloneEnd?> QueryOnceAsync(CancellationToken cancel) =>
        _question.OpenAsync(cancel).UseAsync(other => QueryOutcomeAsync(other, cancel));

    /// <summary>Queries the outcome once. Returns null if the transaction has not ended yet.</summary>
    private async Task<AloneEnd?> QueryOutcomeAsync(DbConnection other, CancellationToken cancel)
    {
        // A proxy can still lead to the demoted primary. That server rejects this query, because it is a standby.
        ServerLook? now = before is null ? null : await Dialect.LookAsync(other, cancel).ConfigureAwait(false);
        TransactionFate outcome = await Dialect.SettleAsync(other, commit.Note.Xid, cancel).ConfigureAwait(false);
        if (outcome == TransactionFate.InProgress)
        {
            return null;
        }

        if (outcome == TransactionFate.Committed)
        {
            await Dialect.AwaitStandbysAsync(other, cancel).ConfigureAwait(false);
            await (branch.TwoPhase!.HasConsequences ? branch.Where.Standbys : null).AwaitIfAnyAsync(other, cancel)
                .ConfigureAwait(false);
        }

        // A pooler can change the server between two statements.
        bool isPromoted = commit.Position > 0 && before!.Life.Started == commit.Life && now!.Succeeds(before)
            && await Dialect.StartedAsync(other, cancel).ConfigureAwait(false) == now.Life.Started;
        return new AloneEnd(
            isPromoted
                ? AfterPromotion(outcome, now!)
                : await WithoutPromotionAsync(other, outcome, cancel).ConfigureAwait(false),
            null);
    }

    /// <summary>
    /// Returns the outcome on a promoted standby. A standby that has replayed the transaction's writes does not reuse
    /// the transaction's ID. A standby that has not replayed them also lacks the commit, whatever status the ID has
    /// there.
    /// </summary>
    private bool? AfterPromotion(TransactionFate outcome, ServerLook now) => outcome == TransactionFate.Unknown ? null
        : outcome == TransactionFate.Committed && now.Replayed >= commit.Position;

    /// <summary>
    /// An ID that never reached the disk is assigned again after a crash, or by a copy. Another transaction may then
    /// have committed with it. An ID that is still unassigned after a crash belongs to a transaction that was lost.
    /// </summary>
    private async Task<bool?> WithoutPromotionAsync(
        DbConnection other, TransactionFate outcome, CancellationToken cancel)
    {
        TimeSpan since = branch.Where.Time.GetElapsedTime(sent);
        return outcome switch
        {
            TransactionFate.Committed =>
                await Dialect.IsSameLifeAsync(other, commit.Life, since, cancel).ConfigureAwait(false) ? true : null,
            TransactionFate.NeverGiven =>
                await Dialect.HasCrashedAsync(other, since, cancel).ConfigureAwait(false) ? false : null,
            TransactionFate.RolledBack => false,
            _ => null,
        };
    }
}
