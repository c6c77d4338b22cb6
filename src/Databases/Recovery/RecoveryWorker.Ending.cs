using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <content>Carries out the manager's orders for the branches that a scan has shown.</content>
internal sealed partial class RecoveryWorker
{
    /// <summary>The branches that were ended since the last log event.</summary>
    private int _committed, _rolledBack;

    /// <summary>Returns false if the last scan showed no branch with an order that is due.</summary>
    private async Task<bool> EndListedAsync(CancellationToken stop)
    {
        (long now, List<UnfinishedBranch> work, IManagerLink? link) = (parts.NowMs, [], null);
        foreach (PendingOrder order in orders.All)
        {
            if (order.NotBeforeMs <= now && _scan?.Take(order) is { } names)
            {
                ManualResolution? byHand = parts.Registry.Find(name, order.Branch);
                link = order.Link;
                work.Add(new(
                    names.All,
                    cancel => DecideAsync(order, byHand, names.DecidedAt, cancel),
                    result => Finished(order, byHand, names.All.Count, result))
                {
                    Session = order.Note.Backend,
                });
            }
        }

        try
        {
            await (link is null ? Task.CompletedTask : BranchFinisher.FinishAsync(database, work, stop))
                .ConfigureAwait(false);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            _refusals.Say(database.Explain(e));
        }

        link?.Flush();
        if (_committed + _rolledBack > 0)
        {
            DatabasesLog.BranchesRecovered(parts.Logger, parts.Self.Node.Value, name, _committed, _rolledBack);
            (_committed, _rolledBack) = (0, 0);
        }

        return work.Count > 0;
    }

    /// <summary>The log does not know what a database has decided, so that is asked before a rollback.</summary>
    private async Task<(bool?, string)> DecideAsync(
        PendingOrder order, ManualResolution? byHand, DecisionPlace? place, CancellationToken cancel)
    {
        if (byHand is not null || order.Commits || place is null || Decisions is null)
        {
            return (byHand?.Commits ?? order.Commits, "");
        }

        order.IsOnePhase = OutcomeTable.MayDecide(place);
        (bool? commits, string whyNot) = await Decisions.AskAsync(place, cancel).ConfigureAwait(false);
        (bool wasLogged, order.WaitsForDecider) = (order.WaitsForDecider, commits is null);
        return (commits, wasLogged ? "" : $"{order.Branch} stays prepared: {whyNot}");
    }

    private void Finished(PendingOrder order, ManualResolution? byHand, int names, FinishResult result)
    {
        order.EndedNames += result.Ended;
        int count = Interlocked.Add(ref result.Commits == true ? ref _committed : ref _rolledBack, result.Ended);
        if (result.WhyNot is [_, ..] why)
        {
            _refusals.Say(why);
        }

        if (result.Ended == names)
        {
            Answer(order, Ending.Of(order, byHand), byHand);
            (count % DatabaseLimits.AnswersPerFlush == 0 ? order.Link : null)?.Flush();
        }
        else if (result.WhyNot is not null || database.EndsOwnersFirst)
        {
            order.Defer(parts.NowMs);
        }
    }
}
