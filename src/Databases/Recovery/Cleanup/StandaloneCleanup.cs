using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Runs the <see cref="DecisionCleanup"/> for the transactions that any replica ran without the log. An identity's
/// participants are in its <see cref="DatabaseList"/>. Each database is added to that list before it gets a branch.
/// </summary>
internal sealed class StandaloneCleanup(SqlDatabase[] databases, NodeName application, TimeProvider time)
{
    private int _reasonsToRepeat;

    /// <summary>Returns false when no later run in this process could delete anything that exists now.</summary>
    public async Task<bool> RunAsync(CancellationToken stop)
    {
        await Task.WhenAll(databases.Select(async one =>
        {
            Task done = CleanUpAsync(new StandaloneDecisions(one), stop);
            await done.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            RepeatIf(!done.IsCompletedSuccessfully); // the health check reports a database that is down
        })).ConfigureAwait(false);
        return _reasonsToRepeat > 0;
    }

    private void RepeatIf(bool holds) => Interlocked.Add(ref _reasonsToRepeat, holds ? 1 : 0);

    private async Task CleanUpAsync(StandaloneDecisions decider, CancellationToken stop)
    {
        if (await decider.Database.Decisions!.ClockAsync(stop).ConfigureAwait(false) is null)
        {
            return;
        }

        DatabaseLists lists =
            new(decider, application, (await decider.ReadOriginAsync(stop).ConfigureAwait(false)).Origin);
        foreach (DatabaseList list in await lists.ReadAsync(null, stop).ConfigureAwait(false))
        {
            DecisionCleanup cleanup = new(
                list.LogHash, [new(decider.Database)], [], deadline => ListedAsync(lists, list.LogHash, deadline));
            if (await cleanup.RunAsync(stop).ConfigureAwait(false) is not null)
            {
                RepeatIf(true);
                await (list.IsExpired ? lists.DeleteIfUnusedAsync(list, stop) : Task.CompletedTask)
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Returns the databases of an identity's list. Returns null unless this program reaches all of them.
    /// </summary>
    private async Task<KnownDatabase[]?> ListedAsync(DatabaseLists lists, ulong logHash, CancellationToken cancel)
    {
        if (await lists.ReadAsync(logHash, cancel).ConfigureAwait(false) is not [{ Places: { } listed }])
        {
            return null;
        }

        using Deadline deadline = new(DatabaseLimits.Patience, time, cancel);
        ConcurrentQueue<(SqlDatabase Database, ServerOrigin Place)> reached = [];
        Task all = Task.WhenAll(databases.Select(async one => reached.Enqueue(
            (one, (await new StandaloneDecisions(one).ReadOriginAsync(deadline.Token).ConfigureAwait(false)).Place))));
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        RepeatIf(!all.IsCompletedSuccessfully);
        return listed.All(place => reached.Any(one => one.Place.IsSameAs(place)))
            ? [.. reached.Where(one => listed.Any(one.Place.IsSameAs)).Select(one => new KnownDatabase(one.Database))]
            : null;
    }
}
