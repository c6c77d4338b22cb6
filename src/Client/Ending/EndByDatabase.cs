using System.Runtime.CompilerServices;
using Ccr.Client.Ending;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Core.Protocol.Messages.Session;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Ends an action as one of its own databases decides, in the place of the manager's log (ADR 0012). The manager hears
/// only of what did not end so.
/// </summary>
internal sealed class EndByDatabase(AtomicAction action, EnlistedPhases phases, EndAlone alone)
{
    /// <summary>
    /// After this time in the second phase the manager is told the decision, so that it need not ask the deciding
    /// database if the program dies. Telling it at once would cost what that database saves.
    /// </summary>
    private static readonly TimeSpan Overdue = TimeSpan.FromSeconds(1);

    /// <summary>Null: no database can decide here, or the manager has to show that it knows them all.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<CcrOutcome?> TryAsync(CloseAnswer answer, CancellationToken cancellation)
    {
        if (action.OnePhase is { } onePhase && await NameAsync(onePhase, cancellation).ConfigureAwait(false) is { } no)
        {
            return await phases.UndoAsync(no).ConfigureAwait(false);
        }

        if (action.Enlisted.FindDecider() is not { } decider)
        {
            action.Choice?.FellBack(action);
            return null;
        }

        string databases = action.Enlisted.Databases;
        if (action.OnePhase is null && !action.Enlisted.AreRecovered && !action.AtManager.HasProven(databases))
        {
            return null;
        }

        long began = action.Client.Time.GetTimestamp();
        action.Enlisted.SetAside(decider);
        Refusal? why = await phases.PrepareAsync(databases, cancellation).ConfigureAwait(false);
        if (why is not null)
        {
            action.Enlisted.Add(decider);
            return await phases.UndoAsync(why).ConfigureAwait(false);
        }

        if (!action.Enlisted.HasReady)
        {
            return await alone.CommitAsync(decider, cancellation).ConfigureAwait(false);
        }

        action.State.Telemetry?.IsDecidedByDatabase();
        AloneEnd end = await decider.DecideSafelyAsync(cancellation).ConfigureAwait(false);
        if (end.IsDeclined)
        {
            action.Enlisted.Add(decider);
            return action.OnePhase is null ? null : await phases.UndoAsync(end.Why!).ConfigureAwait(false);
        }

        CcrOutcome outcome = end.Committed == true
            ? await CommitAsync(answer).ConfigureAwait(false)
            : await WithoutCommitAsync(decider, end).ConfigureAwait(false);
        action.Client.Host?.DatabaseDecided(action.Manager, outcome, action.Client.Time.GetElapsedTime(began));
        return outcome;
    }

    /// <summary>Decides a transaction with one service. Returns null if the logs have to decide (ADR 0051).</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<CcrOutcome?> TryCallAsync(CloseAnswer answer, CancellationToken cancellation)
    {
        if (!action.AtManager.MayOfferDecision || action.AtServers.Only is not { } name
            || action.Enlisted.OnlyWriter is not IDecidingBranch { CallPlace: { } place } decider
            || action.Enlisted.HasLocks || !action.Client.Host!.Declined.MayOffer(name))
        {
            return null;
        }

        CalledService service = new(action, place);
        action.Enlisted.SetAside(decider);
        Refusal? why = await phases.PrepareAsync(decider.Database, cancellation).ConfigureAwait(false)
            ?? await service.AskAsync(OfferStep.Offer, cancellation).ConfigureAwait(false);
        if (why is null && service.By == DecidedBy.CallerDatabase)
        {
            action.State.Telemetry?.IsDecidedByDatabase();
            decider.Call = service.Call;
            AloneEnd end = service.Call is null
                ? await decider.EndAloneAsync(cancellation).ConfigureAwait(false)
                : await decider.DecideSafelyAsync(cancellation).ConfigureAwait(false);
            if (!end.IsDeclined)
            {
                action.Client.Host.Declined.Note(name, isDeclined: false);
                return end.Committed == true
                    ? await service.CommitAsync(answer, cancellation).ConfigureAwait(false)
                    : await WithoutCommitAsync(decider, end, service).ConfigureAwait(false);
            }

            why = await service.AskAsync(OfferStep.Withdraw, cancellation).ConfigureAwait(false);
        }

        action.Enlisted.Add(decider);
        if (why is not null)
        {
            return await phases.UndoAsync(why).ConfigureAwait(false);
        }

        action.Client.Host.Declined.Note(name, isDeclined: true);
        action.Client.Lines.InformOnce($"The managers' logs decide calls to {name}, which takes more flushes. "
            + "docs/dotnet/services.md says when the caller's database can decide.");
        return null;
    }

    /// <summary>A one-phase database commits only if every other branch leads recovery to it (ADR 0035).</summary>
    private async ValueTask<Refusal?> NameAsync(IOnePhaseChoice onePhase, CancellationToken cancellation) =>
        await onePhase.NameBranchesAsync(cancellation).ConfigureAwait(false)
        ?? (action.Enlisted.FindDecider()?.Database == onePhase.Database ? null : new Refusal(
            RefusalCode.RetryLater, $"The other branches would not lead recovery to {onePhase.Database}."));

    private ValueTask<CcrOutcome> CommitAsync(CloseAnswer answer)
    {
        action.Enlisted.Overdue = (Overdue, action.Client.Time);
        CcrOutcome decided = CcrOutcome.Committed([]);
        return answer == CloseAnswer.Done
            ? phases.CarryOutAsync(decided)
            : new(phases.CarryOutLater(decided));
    }

    /// <summary>The database has refused, or its answer was lost and could be had later, or not at all.</summary>
    private async Task<CcrOutcome> WithoutCommitAsync(IDecidingBranch decider, AloneEnd end)
    {
        await LockOrder.ReleaseAsync(decider, [], action.Client).ConfigureAwait(false);
        Refusal why = end.Why ?? EndAlone.RolledBackBy(decider);
        if (end is { Committed: false, IsPresumed: false })
        {
            return await phases.UndoAsync(why).ConfigureAwait(false);
        }

        bool? committed = null;
        if (end.Committed == false)
        {
            committed = await action.Enlisted.RollbackPresumedAsync().ConfigureAwait(false);
        }
        else
        {
            action.Enlisted.LeaveToManager();
        }

        return committed switch
        {
            true => CcrOutcome.Committed([], asked: true),
            false => CcrOutcome.RolledBack(why, asked: true),
            null => throw Unknown(decider, why),
        };
    }

    /// <summary>
    /// A decision is deleted once its branch has ended. So a missing decision proves a rollback only while the service
    /// still has the branch.
    /// </summary>
    private async Task<CcrOutcome> WithoutCommitAsync(IDecidingBranch decider, AloneEnd end, CalledService service)
    {
        Refusal why = end.Why ?? EndAlone.RolledBackBy(decider);
        if (end.Committed == false && (!end.IsPresumed || service.Call is null
            || await service.HasEndedAsync().ConfigureAwait(false) == CallResult.No))
        {
            return await phases.UndoAsync(why).ConfigureAwait(false);
        }

        service.Leave();
        throw Unknown(decider, why);
    }

    private CcrOutcomeUnknownException Unknown(IDecidingBranch decider, Refusal why) => new(action.Id,
        $"{decider.Database} is the deciding database of {action.Id}, and its decision is unknown. {why.Text}")
    {
        Database = decider.Database,
    };
}
