using System.Data.Common;
using Ccr.Databases.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>Takes due rows from the table for the workers, and stores what became of them.</summary>
internal sealed class JobClaims(JobQueue queue)
{
    /// <summary>The end of a key's first message wakes the next one. This bounds the wait if that is lost.</summary>
    private const int PostponedSecondsMax = 60;

    private JobTable Table => queue.Table;

    private JobWorkers Workers => queue.Workers;

    /// <summary>Stores the failed attempts, and lets the next message of each finished key run.</summary>
    public async Task StoreResultsAsync(DbConnection connection, CancellationToken stop)
    {
        // A failure is kept through an outage of the database. Otherwise it would look like a crash.
        if (Workers.PeekFailures() is [_, ..] failures)
        {
            await Table.StoreAsync(connection, failures, stop).ConfigureAwait(false);
            Workers.Stored(failures);
        }

        List<(long Seq, bool IsBlocked, string Lane)> next =
            (await Table.HeadsAsync(connection, Workers.TakeFinishedKeys(), stop).ConfigureAwait(false))
            .FindAll(one => one.IsBlocked);
        if (Table.Unblock(next.Select(one => one.Seq)) is { } unblock)
        {
            await JobTable.CommitAsync(connection, [Table.Statements.BeginSending, unblock], stop)
                .ConfigureAwait(false);
            next.ForEach(one => Workers.NoteDue(one.Lane, inMs: 0));
        }
    }

    /// <summary>Starts as many due messages as the lane has free workers.</summary>
    public async Task ClaimAsync(DbConnection connection, Lane lane, CancellationToken stop)
    {
        if (Workers.BeginClaim(lane) is not (> 0 and int limit))
        {
            return;
        }

        List<JobRow> chosen = [];
        bool isClaimed = false;
        try
        {
            await queue.Origin.RenewAsync(connection, stop).ConfigureAwait(false);
            List<JobRow> page = await Table.LockDueAsync(connection, lane.Name, limit, stop).ConfigureAwait(false);
            HashSet<string> held =
                await queue.Origin.HeldAsync(connection, page.Select(row => row.Origin), stop).ConfigureAwait(false);
            List<(long Seq, bool, string)> heads = await Table
                .HeadsAsync(connection, page.Select(row => row.KeyHash).OfType<long>(), stop).ConfigureAwait(false);
            HashSet<long> first = [.. heads.Select(one => one.Seq)];
            List<JobRow> waiting = page.FindAll(row => held.Contains(row.Origin) || Workers.IsBusyWith(row)
                || (row.KeyHash is not null && !first.Contains(row.Seq)));
            chosen = Workers.Reserve(lane, [.. page.Except(waiting)], waiting.Count, isFull: page.Count == limit);
            await Table.ReadBodiesAsync(connection, chosen, stop).ConfigureAwait(false);
            await JobTable.CommitAsync(
                connection, [Table.Claim(chosen), Table.Postpone(waiting, PostponedSecondsMax)], stop)
                .ConfigureAwait(false);

            // A failover must not undo the commit, or the abort marker, of a message whose handler has called out.
            if (chosen.Count > 0)
            {
                await Table.Statements.AwaitWritersAsync(connection, stop).ConfigureAwait(false);
                await queue.Database.Application.Standbys.AwaitIfAnyAsync(connection, stop).ConfigureAwait(false);
            }

            isClaimed = true;
        }
        finally
        {
            Workers.EndClaim(lane, chosen, isClaimed);
        }
    }
}
