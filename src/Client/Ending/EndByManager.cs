using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>Ends an action as the manager decides: its log counts, for branches at Servers and enlisted ones.</summary>
internal sealed class EndByManager(AtomicAction action, EnlistedPhases phases)
{
    /// <summary>Both phases.</summary>
    /// <exception cref="CcrRefusedException">The manager would not take it; the action is still open.</exception>
    /// <exception cref="CcrOutcomeUnknownException">It may be committed or not.</exception>
    public async Task<CcrOutcome> CloseAsync(CloseAnswer answer, CancellationToken cancellation)
    {
        if (action.Enlisted.All.Count > 0
            && await PrepareAsync(asksForVotes: true, cancellation).ConfigureAwait(false) is { } why)
        {
            return await phases.UndoAsync(why).ConfigureAwait(false);
        }

        if (!action.Enlisted.HasReady)
        {
            // A branch that has only read also makes the manager answer at the decision.
            CcrOutcome outcome = await DecideAsync(answer, cancellation).ConfigureAwait(false);
            return answer == CloseAnswer.Decided || action.AtManager.Enlisted.IsEmpty ? outcome
                : await phases.ConfirmAsync(outcome, answer, cancellation).ConfigureAwait(false);
        }

        action.AtManager.AcceptsVisible &= !action.Enlisted.HasLocks; // the locks wait for the services' confirmations
        CcrOutcome decided = await DecideAsync(CloseAnswer.Decided, cancellation).ConfigureAwait(false);
        if (answer == CloseAnswer.Decided && decided.IsCommitted)
        {
            return phases.CarryOutLater(decided);
        }

        CcrOutcome ended = await phases.CarryOutAsync(decided).ConfigureAwait(false);
        return await phases.ConfirmAsync(ended, answer, cancellation).ConfigureAwait(false);
    }

    /// <summary>The first phase of the enlisted branches; null when nothing stands against committing.</summary>
    /// <param name="asksForVotes">True if TransClose follows at once, so that other nodes can vote meanwhile.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async Task<Refusal?> PrepareAsync(bool asksForVotes, CancellationToken cancellation)
    {
        if ((action.AtManager.WhyLogCannotDecide() ?? action.Enlisted.WhyOverLimit()) is { } obstacle)
        {
            return obstacle;
        }

        action.AtManager.StartTelling();
        if (asksForVotes)
        {
            action.AtManager.AskForVotes();
        }

        action.Enlisted.Enlist(action.AtManager.TimeoutLeftMs, action.AtManager.IsUnknown);
        Refusal? why = await phases.PrepareAsync(action.Enlisted.Databases, cancellation).ConfigureAwait(false)
            ?? action.AtManager.WhyLost; // TransClose is not sent then
        if (why is null)
        {
            action.Enlisted.TellPrepared();
        }

        return why;
    }

    /// <summary>The manager keeps trying to write its decision. Only the caller stops waiting for it.</summary>
    private async Task<CcrOutcome> DecideAsync(CloseAnswer answer, CancellationToken cancellation)
    {
        CancellationToken outage = action.Client.Host?.Outage ?? default;
        using CancellationTokenSource? either = outage.CanBeCanceled && cancellation.CanBeCanceled
            ? CancellationTokenSource.CreateLinkedTokenSource(outage, cancellation)
            : null;
        try
        {
            return await action.AtManager
                .CloseAsync(answer, either?.Token ?? (outage.CanBeCanceled ? outage : cancellation))
                .ConfigureAwait(false);
        }
        catch (CcrOutcomeUnknownException e) when (outage.IsCancellationRequested && e.Database is null)
        {
            string? database = action.Client.Host!.Database;
            throw new CcrOutcomeUnknownException(
                action.Id,
                $"The outcome of {action.Id} is unknown: the log store in the database {database} does not answer. "
                + "The transaction is finished when it is back.", e)
            {
                Database = database,
            };
        }
    }
}
