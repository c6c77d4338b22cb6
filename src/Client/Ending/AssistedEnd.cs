using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>What is known of the branches of others' drivers.</summary>
/// <param name="Why">Why they cannot be committed; null when they can.</param>
/// <param name="Prepared">Those that are prepared; the others changed nothing.</param>
internal sealed record DriversVote(Refusal? Why, IReadOnlyList<ApplicationBranch> Prepared);

/// <summary>
/// Ends an action in which others' drivers work (assisted mode): they prepare their branches, and end them when the
/// caller tells them to. So there are three steps: the decision, of a database or of the manager; what the caller tells
/// the drivers; and what the manager hears of it, for a driver's word is no confirmation (SEM-10).
/// </summary>
internal sealed class AssistedEnd(AtomicAction action)
{
    private readonly EnlistedPhases _phases = new(action);
    private IReadOnlyList<ApplicationBranch> _drivers = [];
    private Task<CcrOutcome>? _own;
    private bool _managerKnows;

    /// <summary>True while the manager was told nothing of the action, and it has no enlisted branch.</summary>
    public bool IsWithoutManager => action.AtManager.IsUnknown && action.Enlisted.All.Count == 0;

    /// <summary>
    /// True when a database may decide about the action. False also when this one has to show that the manager knows
    /// the databases.
    /// </summary>
    public bool MayDoWithoutManager(string databases, bool areRecovered) =>
        IsWithoutManager && (areRecovered || action.AtManager.HasProven(databases));

    /// <summary>The manager hears of the drivers' branches, once; before they are prepared (SEM-9).</summary>
    /// <exception cref="CcrRefusedException">The action is rolled back already.</exception>
    public void Enlist(IEnumerable<ApplicationBranch> branches)
    {
        lock (action.State.Lock)
        {
            if (_drivers.Count > 0)
            {
                return;
            }

            action.State.ThrowUnlessOpen();
            _drivers = [.. branches];
        }

        if (action.AtManager.WhyLost is null)
        {
            action.AtManager.StartTelling();
            action.AtManager.Enlisted.Enlist(_drivers, action.AtManager.TimeoutLeftMs, action.AtManager.IsUnknown);
        }
    }

    /// <summary>
    /// A database decides. The action's identifier stays leased until <see cref="IsOver"/>: until then the manager
    /// takes the branches for live work.
    /// </summary>
    /// <exception cref="InvalidOperationException">Requests are outstanding, or it was closed before.</exception>
    /// <exception cref="CcrOutcomeUnknownException">What was decided cannot be known any more.</exception>
    public CcrOutcome Decide(Func<CcrOutcome> askDatabase)
    {
        CcrOutcome? known = action.State.StartClosing();
        action.State.Telemetry?.IsDecidedByDatabase();
        long began = action.Client.Time.GetTimestamp();
        try
        {
            CcrOutcome outcome = known
                ?? ((action.State.RollbackOnly ?? action.AtManager.WhyLost) is { } why
                    ? CcrOutcome.RolledBack(why)
                    : askDatabase());
            action.State.End(outcome);
            action.Client.Host?.Ended();
            action.Client.Host?.DatabaseDecided(action.Manager, outcome, action.Client.Time.GetElapsedTime(began));
            return outcome;
        }
        catch (CcrOutcomeUnknownException)
        {
            action.AtManager.Leave();
            throw;
        }
    }

    /// <summary>After a database has decided: the manager hears of the branches that did not simply commit.</summary>
    /// <param name="ends">Those: handed over, or ended otherwise.</param>
    /// <param name="isCommitted">
    /// It has committed for certain: a branch that the manager finds lost is damage then.
    /// </param>
    /// <returns>What is damage.</returns>
    public IReadOnlyList<Damage> IsOver(
        IReadOnlyList<(ApplicationBranch Branch, BranchEnd End)> ends, bool isCommitted = false)
    {
        IReadOnlyList<Damage> damages =
            ends.Count == 0 ? [] : action.AtManager.Enlisted.TellEnds(ends, DoneOutcome.Committed, isCommitted);
        action.AtManager.Leave();
        return damages;
    }

    /// <summary>
    /// The manager decides. The action's own branches, where it has any, end from then on; <see cref="HandOverAsync"/>
    /// has to follow.
    /// </summary>
    /// <param name="verify">Asks what is prepared of the drivers' branches; blocks.</param>
    /// <exception cref="InvalidOperationException">Requests are outstanding, or it was closed before.</exception>
    /// <exception cref="CcrRefusedException">The manager would not take it; the action is still open.</exception>
    /// <exception cref="CcrOutcomeUnknownException">It may be committed or not.</exception>
    public async Task<CcrOutcome> DecideAsync(Func<DriversVote> verify)
    {
        CcrOutcome? decided = action.State.StartClosing() ?? await VoteAsync(verify).ConfigureAwait(false);
        if (decided is null)
        {
            try
            {
                decided = await action.AtManager.CloseAsync(CloseAnswer.Decided, CancellationToken.None)
                    .ConfigureAwait(false);
                _managerKnows = true;
            }
            catch (CcrOutcomeUnknownException)
            {
                await _phases.AbandonAsync().ConfigureAwait(false);
                throw;
            }
        }

        _own = _phases.CarryOutAsync(decided).AsTask();
        return decided;
    }

    /// <summary>The drivers were told the decision: how their branches ended, the manager finds out.</summary>
    /// <returns>The outcome, with what is damage.</returns>
    public async Task<CcrOutcome> HandOverAsync(CcrOutcome decided)
    {
        CcrOutcome ended = await _own!.ConfigureAwait(false);
        action.AtManager.Enlisted.TellEnds(
            [.. _drivers.Select(branch => (branch, BranchEnd.HandedOver))],
            decided.IsCommitted ? DoneOutcome.Committed : DoneOutcome.RolledBack);
        return _phases.End(_managerKnows
            ? await _phases.ConfirmAsync(ended, CloseAnswer.Done, CancellationToken.None).ConfigureAwait(false)
            : await _phases.TellUndoneAsync(ended).ConfigureAwait(false));
    }

    /// <summary>Undoes everything: nobody has decided, and the drivers are told so by others.</summary>
    /// <exception cref="InvalidOperationException">Commitment was asked for.</exception>
    public async Task RollbackAsync()
    {
        if (_drivers.Count == 0)
        {
            await action.RollbackAsync().ConfigureAwait(false);
        }
        else if (action.State.StartRollback() is null)
        {
            CcrOutcome undone = CcrOutcome.RolledBack(action.Asked);
            _own = _phases.CarryOutAsync(undone).AsTask();
            await HandOverAsync(undone).ConfigureAwait(false);
        }
    }

    /// <summary>The first phase of all branches. Null: they can be committed, and the manager was told so.</summary>
    private async Task<CcrOutcome?> VoteAsync(Func<DriversVote> verify)
    {
        if ((action.State.RollbackOnly ?? action.AtManager.WhyLost) is { } over)
        {
            return CcrOutcome.RolledBack(over);
        }

        Task<Refusal?> own =
            new EndByManager(action, _phases).PrepareAsync(asksForVotes: false, CancellationToken.None);
        DriversVote vote = Verified(verify);
        if ((await own.ConfigureAwait(false) ?? vote.Why) is { } why)
        {
            return CcrOutcome.RolledBack(why);
        }

        _drivers = vote.Prepared; // the others are over
        action.AtManager.Enlisted.TellPrepared(_drivers);
        return null;
    }

    private static DriversVote Verified(Func<DriversVote> verify)
    {
        try
        {
            return verify();
        }
        catch (Exception e)
        {
            return new DriversVote(
                new Refusal(RefusalCode.Resource, $"It is unknown whether the branches are prepared. {e.Message}"), []);
        }
    }
}
