using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Deletes the decisions of standalone transactions, whichever replica made them. The steps are those of
/// <see cref="DecisionSweep"/>, and the databases to scan are those of each identity's <see cref="DatabaseList"/>.
/// </summary>
internal sealed class StandaloneSweep(StandaloneRecovery recovery, CancellationToken stop)
{
    /// <summary>Returns false when no later sweep of this process could delete anything that exists now.</summary>
    public async Task<bool> RunAsync()
    {
        StandaloneDatabase[] databases = recovery.All;
        Found?[] deciders = await AskAllAsync(databases, ReadListsAsync).ConfigureAwait(false);
        Found[] found = [.. deciders.OfType<Found>().Where(one => one.Lists.Length > 0)];
        Scan?[] scans = found.Length == 0 ? [] : await AskAllAsync(databases, ScanAsync).ConfigureAwait(false);
        bool isMoreToDo = deciders.Contains(null) || scans.Contains(null);
        foreach (Found decider in found)
        {
            foreach (DatabaseList list in decider.Lists)
            {
                Scan[][]? listed = list.Places?
                    .Select(place => scans.OfType<Scan>().Where(scan => scan.Place.IsSameAs(place)).ToArray())
                    .ToArray();
                if (listed is not null && Array.TrueForAll(listed, one => one.Length > 0))
                {
                    isMoreToDo = true;
                    await DeleteAsync(decider, list, [.. listed.SelectMany(one => one)]).ConfigureAwait(false);
                }
            }
        }

        return isMoreToDo;
    }

    /// <summary>The clock comes first: the list of an older decision was complete by then.</summary>
    private async Task<Found> ReadListsAsync(StandaloneDatabase database, CancellationToken cancel)
    {
        if (await database.Database.Decisions!.ClockAsync(cancel).ConfigureAwait(false) is not { } clock)
        {
            return new Found(database, "", null!, []);
        }

        ServerOrigin origin = (await database.ReadOriginAsync(cancel).ConfigureAwait(false)).Origin;
        DatabaseLists lists = new(database, recovery.Node, origin);
        return new Found(database, clock, lists, await lists.ReadAsync(cancel).ConfigureAwait(false));
    }

    private static async Task<Scan> ScanAsync(StandaloneDatabase database, CancellationToken cancel)
    {
        IReadOnlyList<PreparedBranch> shown = await database.Database.ScanAsync(cancel).ConfigureAwait(false);
        await database.Database.AwaitStandbysAsync(cancel).ConfigureAwait(false);
        return new Scan(
            (await database.ReadOriginAsync(cancel).ConfigureAwait(false)).Place,
            [.. shown.Select(one => one.DecidedAt?.Action).OfType<Guid>()]);
    }

    private async Task DeleteAsync(Found decider, DatabaseList list, Scan[] scans)
    {
        await decider.Database
            .SweepAsync(list.LogHash, decider.Clock, [.. scans.SelectMany(one => one.Prepared)], stop)
            .ConfigureAwait(false);
        if (list.IsExpired)
        {
            await decider.Table.DeleteIfUnusedAsync(list, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Null for each database that has not answered.</summary>
    private async Task<T?[]> AskAllAsync<T>(
        StandaloneDatabase[] databases, Func<StandaloneDatabase, CancellationToken, Task<T>> ask)
        where T : class
    {
        T?[] answers = new T?[databases.Length];
        await Parallel.ForAsync(0, databases.Length, stop, async (i, cancel) =>
        {
            using Deadline late = new(DatabaseLimits.Patience, recovery.Time, cancel);
            try
            {
                answers[i] = await ask(databases[i], late.Token).ConfigureAwait(false);
            }
            catch (Exception) when (!cancel.IsCancellationRequested)
            {
                // The health check reports a database that is down.
            }
        }).ConfigureAwait(false);
        return answers;
    }

    private sealed record Found(StandaloneDatabase Database, string Clock, DatabaseLists Table, DatabaseList[] Lists);

    private sealed record Scan(ServerOrigin Place, Guid[] Prepared);
}
