using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// The two phases of an action's enlisted branches, and how its user comes to know the outcome: the same whoever
/// decides.
/// </summary>
internal sealed class EnlistedPhases(AtomicAction action)
{
    private bool _goesOn;

    /// <summary>The first phase; null when nothing stands against committing, else why.</summary>
    /// <param name="databases">Those of the whole action.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public ValueTask<Refusal?> PrepareAsync(string databases, CancellationToken cancellation) =>
        action.Enlisted.PrepareAsync(action.Client.ReadOnly, databases, asksFirst: false, cancellation);

    /// <summary>The second phase, as decided.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<CcrOutcome> CarryOutAsync(CcrOutcome decided)
    {
        action.State.CanOnlyRollBack(decided.Refusal); // its branches may want to say why
        if (action.Enlisted.All.Count == 0)
        {
            return decided;
        }

        IReadOnlyList<Damage> damages = decided.IsCommitted
            ? await action.Enlisted.CommitAsync(action).ConfigureAwait(false)
            : await action.Enlisted.RollbackAsync().ConfigureAwait(false);
        return damages.Count == 0 ? decided : decided.With(damages);
    }

    /// <summary>The second phase behind the answer, which says committed: nobody waits for it here.</summary>
    public CcrOutcome CarryOutLater(CcrOutcome decided)
    {
        _goesOn = true;
        _ = BehindAnswerAsync(decided);
        return decided;
    }

    /// <summary>Undoes everything: nobody has decided, and nobody will.</summary>
    public async Task<CcrOutcome> UndoAsync(Refusal why)
    {
        bool isKnown = !action.AtManager.IsUnknown;
        CcrOutcome undone = await CarryOutAsync(CcrOutcome.RolledBack(why)).ConfigureAwait(false);
        return isKnown ? await TellUndoneAsync(undone).ConfigureAwait(false) : undone;
    }

    /// <summary>The manager has everything else of the action rolled back, unless it said so itself.</summary>
    public async Task<CcrOutcome> TellUndoneAsync(CcrOutcome undone)
    {
        if (action.AtManager.Session.IsLost || action.State.Outcome is not null)
        {
            return undone;
        }

        CcrOutcome others = await action.AtManager.RollbackAsync(CancellationToken.None).ConfigureAwait(false);
        return others.Damages.Count == 0 ? undone : undone.With(others.Damages);
    }

    /// <summary>
    /// Waits until the Servers have confirmed too. The manager answers a Client with enlisted branches at the decision,
    /// for it waits for their ends itself: so it is asked again. A Server that stays silent is left to recovery.
    /// </summary>
    public async Task<CcrOutcome> ConfirmAsync(CcrOutcome ended, CloseAnswer answer, CancellationToken cancellation)
    {
        if (!ended.IsCommitted || !action.AtManager.HasServers)
        {
            return ended;
        }

        bool isConfirmed = answer == CloseAnswer.Done
            && await CompletionQuery.IsConfirmedAsync(action, cancellation).ConfigureAwait(false);
        action.Callbacks?.MayHaveUnconfirmed = !isConfirmed;
        if (isConfirmed)
        {
            return ended;
        }

        if (!action.AtManager.Session.IsLost && !cancellation.IsCancellationRequested)
        {
            CcrOutcome all = await action.AtManager.CloseAsync(answer, cancellation).ConfigureAwait(false);
            ended = ended.Damages.Count == 0 ? all : ended; // the manager counts what Done has told it among its own
        }

        return answer == CloseAnswer.Done && ended.Damages.Count == 0 ? ended.AsUnconfirmed() : ended;
    }

    /// <summary>The user is told the outcome.</summary>
    public CcrOutcome End(CcrOutcome outcome)
    {
        outcome = action.State.End(outcome);
        if (!_goesOn)
        {
            action.AtManager.Leave();
        }

        return outcome;
    }

    /// <summary>The user is told that the outcome is unknown: what is prepared is left to the manager.</summary>
    public async Task AbandonAsync()
    {
        await action.Enlisted.AbandonAsync().ConfigureAwait(false);
        action.Client.Left(action);
    }

    /// <summary>What is not done when the session ends, the manager does.</summary>
    private async Task BehindAnswerAsync(CcrOutcome decided)
    {
        action.Client.Ends.Begin();
        try
        {
            CcrOutcome ended = await CarryOutAsync(decided).ConfigureAwait(false);
            foreach (Damage damage in ended.Damages.Except(decided.Damages))
            {
                action.Client.Log($"{action.Id} was reported as committed, and then had heuristic damage. "
                    + $"{damage.Text}");
            }
        }
        catch (Exception e)
        {
            action.Client.Log($"{action.Id} is committed; its branches here are left to the manager. {e.Message}");
        }
        finally
        {
            action.AtManager.Leave();
            action.Client.Ends.End();
        }
    }
}
