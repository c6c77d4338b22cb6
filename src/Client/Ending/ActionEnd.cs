using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Ends an action in the cheapest of three ways: alone, where one database is all; as one of its databases decides; as
/// the manager decides.
/// </summary>
internal sealed class ActionEnd
{
    private readonly AtomicAction _action;
    private readonly EnlistedPhases _phases;
    private readonly EndAlone _alone;

    public ActionEnd(AtomicAction action)
    {
        _action = action;
        _phases = new EnlistedPhases(action);
        _alone = new EndAlone(action, _phases);
    }

    /// <inheritdoc cref="AtomicAction.TransCloseAsync"/>
    public async Task<CcrOutcome> CloseAsync(CloseAnswer answer, CancellationToken cancellation)
    {
        if (_action.State.StartClosing() is { } known)
        {
            return _phases.End(await _phases.CarryOutAsync(known).ConfigureAwait(false));
        }

        await _action.Client.Commits.EnterAsync().ConfigureAwait(false);
        try
        {
            CcrOutcome? ended = null;
            if ((WhyNot() ?? await _action.Enlisted.TakeBackAsync(cancellation).ConfigureAwait(false)) is { } why)
            {
                ended = await _phases.UndoAsync(why).ConfigureAwait(false);
            }
            else if (_action.AtManager.IsUnknown)
            {
                ended = await _alone.TryAsync(cancellation).ConfigureAwait(false)
                    ?? await new EndByDatabase(_action, _phases, _alone).TryAsync(answer, cancellation)
                        .ConfigureAwait(false);
            }
            else
            {
                ended = await new EndByDatabase(_action, _phases, _alone).TryCallAsync(answer, cancellation)
                    .ConfigureAwait(false);
            }

            return _phases.End(ended
                ?? await new EndByManager(_action, _phases).CloseAsync(answer, cancellation).ConfigureAwait(false));
        }
        catch (CcrOutcomeUnknownException)
        {
            await _phases.AbandonAsync().ConfigureAwait(false);
            throw;
        }
        finally
        {
            _action.Client.Commits.Leave();
        }
    }

    /// <inheritdoc cref="EndAlone.TryBlocking"/>
    public CcrOutcome? TryBlocking() => _alone.TryBlocking();

    /// <summary>Undoes everything: the state says that it is being ended.</summary>
    public async Task<CcrOutcome> UndoAsync(CancellationToken cancellation)
    {
        if (_action.Enlisted.All.Count > 0)
        {
            return _phases.End(await _phases.UndoAsync(_action.Asked).ConfigureAwait(false));
        }

        return _phases.End(_action.AtManager.IsUnknown
            ? CcrOutcome.RolledBack(_action.State.Outcome?.Refusal ?? _action.Asked)
            : await _action.AtManager.RollbackAsync(cancellation).ConfigureAwait(false));
    }

    private Refusal? WhyNot() => _action.Enlisted.All.Count > 0
        ? _action.State.RollbackOnly ?? _action.AtManager.WhyLost ?? _action.Enlisted.EndedByApplication
        : _action.AtManager.IsUnknown ? _action.State.RollbackOnly : null;
}
