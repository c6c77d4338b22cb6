using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Ends an action in one phase, where one enlisted branch alone has changed anything and the manager knows of none
/// (SEM-5).
/// </summary>
internal sealed class EndAlone(AtomicAction action, EnlistedPhases phases)
{
    /// <summary>Null: several branches have changed something, and nothing was done yet.</summary>
    public ValueTask<CcrOutcome?> TryAsync(CancellationToken cancellation)
    {
        IReadOnlyList<IApplicationBranch> all = action.Enlisted.All;
        int writers = 0;
        for (int i = 0; i < all.Count; i++)
        {
            writers += all[i].IsReadOnly ? 0 : 1;
        }

        // Several writers are asked whether they have changed anything only where that has paid lately.
        return (all.Count, writers) is (1, 1) ? new(CommitAsync(all[0], cancellation)!)
            : writers > 1 && !action.Client.ReadOnly.Expects(action.Enlisted.Databases) ? default
            : TryWithReadersAsync(cancellation);
    }

    private async ValueTask<CcrOutcome?> TryWithReadersAsync(CancellationToken cancellation)
    {
        IReadOnlyList<IApplicationBranch> all = action.Enlisted.All;
        List<IApplicationBranch> writers = await FindWritersAsync(cancellation).ConfigureAwait(false);
        if (writers.Count > 1)
        {
            return null;
        }

        // Those that only read go first: were one of them refused, nothing is committed yet.
        IApplicationBranch[] readers = [.. all.Except(writers)];
        IApplicationBranch[] first = Array.FindAll(readers, r => !GoesLast(r));
        foreach ((IApplicationBranch reader, AloneEnd read) in first.Zip(await EndAsync(first).ConfigureAwait(false)))
        {
            if (read.Committed == false)
            {
                return await phases.UndoAsync(read.Why ?? RolledBackBy(reader)).ConfigureAwait(false);
            }
        }

        CcrOutcome outcome = writers.Count == 0
            ? CcrOutcome.Committed([])
            : await CommitAsync(writers[0], cancellation).ConfigureAwait(false);
        IApplicationBranch[] last = Array.FindAll(readers, GoesLast);
        if (outcome.IsCommitted)
        {
            await EndAsync(last).ConfigureAwait(false);
        }
        else
        {
            await Task.WhenAll(last.Select(r => r.EndAsync(commits: false))).ConfigureAwait(false);
        }

        return outcome;

        Task<AloneEnd[]> EndAsync(IApplicationBranch[] some) =>
            Task.WhenAll(some.Select(r => r.EndAloneAsync(cancellation).AsTask()));

        static bool GoesLast(IApplicationBranch reader) => reader is { IsReadOnly: false, CommitsLast: true };
    }

    /// <summary>
    /// For a thread that waits for the outcome anyway, where one branch is all that there is: that thread commits it.
    /// Null: there is more to do, and nothing was done yet.
    /// </summary>
    /// <exception cref="CcrOutcomeUnknownException">The answer to COMMIT was lost for good.</exception>
    public CcrOutcome? TryBlocking()
    {
        if (!action.AtManager.IsUnknown || (action.State.RollbackOnly ?? action.AtManager.WhyLost) is not null
            || action.Enlisted.All is not [IBlockingBranch { IsReadOnly: false } only]
            || only is ISessionBranch { MustBeTakenBack: true } || action.Enlisted.EndedByApplication is not null
            || !CanClose())
        {
            return null;
        }

        try
        {
            return phases.End(OutcomeOf(only, only.EndAlone()));
        }
        catch (CcrOutcomeUnknownException)
        {
            action.Client.Left(action);
            throw;
        }

        bool CanClose()
        {
            try
            {
                return action.State.StartClosing() is null;
            }
            catch (InvalidOperationException)
            {
                return false; // nothing was done yet, and TransClose will say why
            }
        }
    }

    /// <summary>Commits the branch that alone has changed anything.</summary>
    /// <exception cref="CcrOutcomeUnknownException">The answer to COMMIT was lost for good.</exception>
    public async Task<CcrOutcome> CommitAsync(IApplicationBranch writer, CancellationToken cancellation) =>
        OutcomeOf(writer, await writer.EndAloneAsync(cancellation).ConfigureAwait(false));

    public static Refusal RolledBackBy(IApplicationBranch branch) =>
        new(RefusalCode.Resource, $"{branch.Database} rolled the branch back.");

    /// <summary>The branches that may have changed something.</summary>
    private async Task<List<IApplicationBranch>> FindWritersAsync(CancellationToken cancellation)
    {
        List<IApplicationBranch> writers = [.. action.Enlisted.All.Where(b => !b.IsReadOnly)];
        if (writers.Count < 2)
        {
            return writers;
        }

        bool[] changed = await Task.WhenAll(
            writers.Select(b => b.MayHaveChangedAsync(cancellation))).ConfigureAwait(false);
        writers = [.. writers.Where((_, i) => changed[i])];
        if (writers.Count < changed.Length)
        {
            action.Client.ReadOnly.Seen(action.Enlisted.Databases);
        }

        return writers;
    }

    private CcrOutcome OutcomeOf(IApplicationBranch writer, AloneEnd end) => end.Committed switch
    {
        true => CcrOutcome.Committed([]),
        false => CcrOutcome.RolledBack(end.Why ?? RolledBackBy(writer)),
        null => throw new CcrOutcomeUnknownException(action.Id,
            $"The response to COMMIT of the only branch of {action.Id}, at {writer.Database}, was lost. "
            + $"{end.Why?.Text}")
        {
            Database = writer.Database,
        },
    };
}
