using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <content>Finds the outcome of a branch whose end was not answered.</content>
internal sealed partial class TwoPhaseBranch
{
    /// <summary>
    /// Repeats the rollback on another connection. A branch that is still prepared proves that nobody has carried out a
    /// commit decision.
    /// </summary>
    public async Task<Client.BranchEnd> RollbackAgainAsync()
    {
        OutcomeQuestion question = new(Branch);
        return (Database.Replicated?.Invoke() is null
            ? null
            : await question.RepeatAsync(RollbackOnceAsync, CancellationToken.None).ConfigureAwait(false))
            ?? Client.BranchEnd.HandedOver;

        async Task<Client.BranchEnd?> RollbackOnceAsync(CancellationToken cancel) => (await question.OpenAsync(cancel)
            .UseAsync(other => Dialect.RollbackPreparedAsync(other, _name, cancel)).ConfigureAwait(false)).End switch
        {
            BranchEnd.Done => Client.BranchEnd.RolledBack,
            BranchEnd.Absent => Client.BranchEnd.HandedOver, // the manager finds out how the branch has ended
            _ => null,
        };
    }

    private async ValueTask<AloneEnd> EndAloneAsync(
        OnePhaseResult result, long sent, ServerLook? before, StandbyWatch.Wait wait, CancellationToken cancellation)
    {
        // MySQL does not say whether a branch has written.
        bool mayHaveWritten = result.Note.Xid != 0
            || (Database.Standbys is { IsReadWithWrite: false } && !Branch.IsReadOnly);
        if (HasConsequences && (mayHaveWritten || HasReceived))
        {
            result = await AfterCommitAsync(result, wait).ConfigureAwait(false);
        }

        Branch.ServerIds = result.Note;
        Database.SawLossOf(result.Exception);
        result = result with { Refusal = AfterFailedEnd(result.Exception) ?? result.Refusal };
        await Branch.ReleaseAsync(isClean: result.Outcome != OnePhaseOutcome.Unknown).ConfigureAwait(false);
        return result.Outcome switch
        {
            OnePhaseOutcome.Committed => AloneEnd.Done,
            OnePhaseOutcome.RolledBack => new AloneEnd(false, Of(result.Refusal, result.Exception)),
            _ => new AloneEnd(
                await new LostCommit(Branch, result, sent, before).QueryOutcomeAsync(cancellation)
                    .ConfigureAwait(false),
                Of(result.Refusal, result.Exception)),
        };
    }

    /// <summary>
    /// Queries the prepared branch's outcome on the branch's own connection. Behind a pooler, that connection may lead
    /// elsewhere by now.
    /// </summary>
    private async ValueTask<TransactionFate> QueryPreparedOutcomeAsync(CancellationToken cancellation)
    {
        if (Branch.ServerIds.Xid == 0)
        {
            return TransactionFate.Unknown;
        }

        try
        {
            return (await Dialect.FatesAsync(Inner, [Branch.ServerIds], cancellation).ConfigureAwait(false))[0];
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return TransactionFate.Unknown;
        }
    }

    /// <summary>
    /// Waits for the standbys after somebody else has committed the branch. The decision is needed until the standbys
    /// have that commit.
    /// </summary>
    private async ValueTask<Client.BranchEnd> CommittedByOtherAsync(CancellationToken cancellation)
    {
        try
        {
            await Dialect.AwaitStandbysAsync(Inner, cancellation).ConfigureAwait(false);
            await Database.Standbys.AwaitIfAnyAsync(Inner, cancellation).ConfigureAwait(false);
            return Client.BranchEnd.Committed;
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return Client.BranchEnd.HandedOver;
        }
    }
}
