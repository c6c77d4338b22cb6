using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>The branch whose COMMIT is the decision about others (ADR 0012).</content>
internal sealed partial class TwoPhaseBranch
{
    private IDecisionStore Store => Database.Decider.Store;

    public override async ValueTask<AloneEnd> DecideAsync(Guid action, CancellationToken cancellation)
    {
        if (!await Branch.IsReadyToEndAsync().ConfigureAwait(false))
        {
            return await LostAsync().ConfigureAwait(false);
        }

        await MarkAsync().ConfigureAwait(false);
        StandbyWatch.Wait wait = BeginWait();
        DriverUse use = _use with
        {
            ReadsSenders = Database.Standbys is { MustAsk: true },
            Pins = wait.IsExpected && Database.Sessions.Pins, // the other branches hold their locks during the wait
        };
        OnePhaseResult result = await Store.DecideAsync(Inner, _name, action, use, cancellation).ConfigureAwait(false);
        result = await AfterCommitAsync(result, wait).ConfigureAwait(false);
        if (use.Pins && result.Outcome == OnePhaseOutcome.Committed)
        {
            await Sql.TryExecuteAsync(Inner, "ROLLBACK").ConfigureAwait(false);
        }

        Database.SawLossOf(result.Exception);
        result = result with { Refusal = AfterFailedEnd(result.Exception) ?? result.Refusal };
        if (result.IsDeclined)
        {
            return new AloneEnd(false, Of(AfterRefusal(result), result.Exception)) { IsDeclined = true };
        }

        await Branch.ReleaseAsync(isClean: result.Outcome != OnePhaseOutcome.Unknown).ConfigureAwait(false);
        switch (result.Outcome)
        {
            case OnePhaseOutcome.Committed:
                return AloneEnd.Done;
            case OnePhaseOutcome.RolledBack when result.IsDuplicate:
                return new AloneEnd(false, Of(
                    await TakenNames.OfDecisionAsync(Branch.Action, Database, action).ConfigureAwait(false)
                    ?? result.Refusal, result.Exception));
            case OnePhaseOutcome.RolledBack:
                return new AloneEnd(false, Of(AfterRefusal(result), result.Exception));
            default:
                return await QueryOutcomeAsync(action, Of(result.Refusal, result.Exception), cancellation)
                    .ConfigureAwait(false);
        }
    }

    protected override async Task<bool?> SettleAsync(Guid action, OutcomeQuestion question, CancellationToken cancel) =>
        Branch.Action?.AtManager.Standalone is { } identity
            ? await identity.SettleAsync(Database.Name, action).ConfigureAwait(false)
            : await question.OpenAsync(cancel).UseAsync(
                other => Database.Standbys.ConfirmAsync(other, Store.SettleAsync(other, action, cancel), cancel))
                .ConfigureAwait(false);

    /// <summary>
    /// Returns the error for a failed decision. If the decision table is the cause, the next action avoids that table,
    /// so a retry is worthwhile.
    /// </summary>
    private Refusal AfterRefusal(OnePhaseResult result)
    {
        TableFault fault = Store.FaultOf(result.Exception);
        if (fault == TableFault.None)
        {
            return result.Refusal;
        }

        Database.Decider.Refused();
        if (Database.IsOnePhase && fault == TableFault.Denied)
        {
            return result.Refusal;
        }

        if (Database.SharesDecisions && fault == TableFault.Denied)
        {
            // SET ROLE, for example, or SET TRANSACTION READ ONLY.
            Database.Decider.GiveUp($"A transaction could not write its decision: {result.Exception!.Message}");
        }

        return Database.SharesDecisions ? new Refusal(RefusalCode.RetryLater, result.Refusal.Text) : result.Refusal;
    }
}
