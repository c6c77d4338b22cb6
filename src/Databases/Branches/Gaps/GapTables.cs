using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Stores each <see cref="StandbyGap"/> in all other databases of an application, because the failover would lose it in
/// its own. A database that fails is skipped, so that its outage is not that of the others.
/// </summary>
/// <param name="databases">Those with a dialect.</param>
/// <param name="connect">Connects without the application's pool, which must wait for a migration.</param>
/// <param name="time">The clock.</param>
internal sealed class GapTables(
    XaDatabase[] databases, Func<XaDatabase, CancellationToken, Task<DbConnection>> connect, TimeProvider time)
{
    /// <summary>The commits that wait for a write may have all sessions of a pooler.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(4);

    /// <summary>Returns the gaps of all databases, and whether each database has answered.</summary>
    public async Task<(StandbyGap[] Gaps, bool IsComplete)> ReadAsync(CancellationToken cancel)
    {
        IReadOnlyList<Guid>[] keys = [.. databases.Select(_ => Array.Empty<Guid>())];
        bool[] answered = await Task.WhenAll(databases.Select((one, at) => TryUseAsync(
            one,
            async (connection, limit) =>
                keys[at] = await one.Decider.Store.ReadGapsAsync(connection, limit).ConfigureAwait(false),
            cancel))).ConfigureAwait(false);
        return ([.. keys.SelectMany(one => one).Distinct().Select(StandbyGap.OfKey)], !answered.Contains(false));
    }

    /// <summary>Adds and deletes gaps of a database, in one transaction for each of the others.</summary>
    public Task ChangeAsync(XaDatabase subject, StandbyGap[] added, StandbyGap[] deleted, CancellationToken cancel) =>
        added.Length + deleted.Length == 0 ? Task.CompletedTask : Task.WhenAll(
            databases.Where(one => one != subject && !one.IsReadOnly).Select(one => TryUseAsync(
                one,
                async (connection, limit) =>
                {
                    // Only the application's own role may create the table, and then own it.
                    bool mayCreate = added.Length > 0 && one.HasBegun && one.Decider.MayCreateTable;
                    if (await one.Decider.Store.ProvideForMarksAsync(connection, mayCreate).ConfigureAwait(false))
                    {
                        await one.Decider.Store.ChangeGapsAsync(
                            connection, [.. added.Select(gap => gap.Key)], [.. deleted.Select(gap => gap.Key)], limit)
                            .ConfigureAwait(false);
                    }
                },
                cancel)));

    /// <summary>Returns false if the work has failed, or has not ended in time.</summary>
    public async Task<bool> TryUseAsync(
        XaDatabase database, Func<DbConnection, CancellationToken, Task> work, CancellationToken cancel)
    {
        bool isPooled = database.HasBegun;
        Task use = DetachedTask.Run(async () =>
        {
            using Deadline limit = new(WaitMax, time, cancel);
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            DbConnection connection =
                await (isPooled ? database.Decider.ConnectAsync() : connect(database, limit.Token))
                    .ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                await work(connection, limit.Token).ConfigureAwait(false);
            }
        });
        await use.WaitAsync(WaitMax, time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return use.IsCompletedSuccessfully;
    }
}
