using System.Collections.Concurrent;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <content>Ends the branches that a scan has shown.</content>
internal sealed partial class RecoveryWorker
{
    /// <summary>The branches that were ended since the last log event.</summary>
    private int _committed, _rolledBack;

    /// <summary>Ends what was ordered of what the last scan showed; false when there was nothing of it.</summary>
    private async Task<bool> EndListedAsync(CancellationToken stop)
    {
        if (_scan is not { } scan)
        {
            return false;
        }

        long now = parts.NowMs;
        List<(PendingOrder Order, BranchScan.Names Names)> work = [];
        foreach (PendingOrder order in orders.All)
        {
            if (order.NotBeforeMs <= now && scan.Take(order) is { } names)
            {
                work.Add((order, names));
            }
        }

        int ended = 0;
        ConcurrentBag<(PendingOrder Order, string Name)> refused = [];
        ParallelOptions options = new()
        {
            MaxDegreeOfParallelism = DatabaseLimits.ConnectionsMax,
            CancellationToken = stop,
        };
        await Parallel.ForEachAsync(work, options, async (one, cancel) =>
        {
            try
            {
                await EndNamesAsync(one.Order, one.Names, refused, cancel).ConfigureAwait(false);
            }
            catch (Exception e) when (!cancel.IsCancellationRequested)
            {
                _refusals.Say(database.Explain(e)); // the others go on
                one.Order.Defer(parts.NowMs);
            }

            if (Interlocked.Increment(ref ended) % DatabaseLimits.AnswersPerFlush == 0)
            {
                one.Order.Link.Flush();
            }
        }).ConfigureAwait(false);
        if (work.Count > 0)
        {
            work[^1].Order.Link.Flush();
        }

        if (_committed + _rolledBack > 0)
        {
            DatabasesLog.BranchesRecovered(parts.Logger, parts.Self.Node.Value, name, _committed, _rolledBack);
            (_committed, _rolledBack) = (0, 0);
        }

        if (!refused.IsEmpty)
        {
            await EndOwnersAsync(refused, stop).ConfigureAwait(false);
        }

        return work.Count > 0;
    }

    /// <param name="order">The order.</param>
    /// <param name="names">What the branch is called there.</param>
    /// <param name="refused">Gets the names that the database says it does not have.</param>
    /// <param name="cancel">Ends it early.</param>
    private async Task EndNamesAsync(
        PendingOrder order, BranchScan.Names names, ConcurrentBag<(PendingOrder Order, string Name)> refused,
        CancellationToken cancel)
    {
        bool all = true;
        ManualResolution? byHand = parts.Registry.Find(name, order.Branch);
        bool? commits = byHand?.Commits ?? await DecidedAsync(order, names, cancel).ConfigureAwait(false);
        if (commits is null)
        {
            return;
        }

        foreach (string prepared in names.All)
        {
            EndResult end = await database.EndAsync(prepared, commits.Value, cancel).ConfigureAwait(false);
            if (end.End == BranchEnd.Done)
            {
                order.NameEnded();
                Interlocked.Increment(ref commits.Value ? ref _committed : ref _rolledBack);
                continue;
            }

            all = false; // the next scan tells whether somebody else was faster
            if (end.End == BranchEnd.Unknown)
            {
                _refusals.Say(end.Refusal.Text);
                order.Defer(parts.NowMs);
            }
            else if (database.EndsOwnersFirst)
            {
                order.Defer(parts.NowMs);
                refused.Add((order, prepared));
            }
        }

        if (all)
        {
            Answer(order, Ending.Of(order, byHand), byHand);
        }
    }

    /// <summary>As ordered; but before a rollback whoever else may have decided is asked. Null: not now.</summary>
    private async Task<bool?> DecidedAsync(PendingOrder order, BranchScan.Names names, CancellationToken cancel)
    {
        if (order.Commits || names.DecidedAt is null || Deciders is null)
        {
            return order.Commits;
        }

        order.IsOnePhase = OutcomeTable.MayDecide(names.DecidedAt);
        (bool? commits, string whyNot) = await Deciders.AskAsync(names.DecidedAt, cancel).ConfigureAwait(false);
        bool isSaid = order.WaitsForDecider;
        order.WaitsForDecider = commits is null;
        if (commits is null)
        {
            if (!isSaid)
            {
                _refusals.Say($"{order.Branch} stays prepared: {whyNot}");
            }

            order.Defer(parts.NowMs);
        }

        return commits;
    }

    /// <summary>
    /// MySQL and MariaDB say the same of a branch that its owner's connection holds and of one that somebody has ended
    /// meanwhile: a connection is ended only where the branch is still there and that connection at work. Where nobody
    /// knows which it is, the branch is ended when it goes.
    /// </summary>
    private async Task EndOwnersAsync(
        IReadOnlyCollection<(PendingOrder Order, string Name)> refused, CancellationToken cancel)
    {
        try
        {
            IReadOnlyList<PreparedBranch> shown = await database.ScanAsync(cancel).ConfigureAwait(false);
            HashSet<string> there = shown.Select(one => one.NativeName).ToHashSet(StringComparer.Ordinal);
            int[] owners =
            [
                .. refused.Where(one => one.Order.Note.Backend != 0 && there.Contains(one.Name))
                    .Select(one => one.Order.Note.Backend).Distinct(),
            ];
            foreach (int owner in owners)
            {
                if (await database.StateOfBackendAsync(owner, cancel).ConfigureAwait(false)
                    == BackendState.InTransaction)
                {
                    await database.EndBackendAsync(owner, cancel).ConfigureAwait(false);
                }
            }
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            _refusals.Say(database.Explain(e));
        }
    }
}
