using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Logging;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>
/// Moves new rows into their lanes, once their transactions have ended in all databases. A compensation is moved only
/// if its call has not committed, and is deleted otherwise.
/// </summary>
internal sealed class JobSettler(JobQueue queue, MessageDatabase[] others, RunningParts parts, ILogger logger)
{
    /// <summary>The pause before the next look at a row grows with its age.</summary>
    private const int PauseMsMin = 1_000, PauseMsMax = 15_000;

    /// <summary>A long list of unsettled rows is read less often.</summary>
    private const int ListedRowsPerMs = 10;

    private readonly UnfinishedTransactions _ofMessages = new(others, parts);
    private readonly UnfinishedTransactions _ofCalls = new(others, parts) { WaitsAfterDamage = true };

    /// <summary>
    /// When this process looks at a row again. Each replica has its own times, because often only one of them has the
    /// writer's log. With a time in the row, another replica could come first for ever.
    /// </summary>
    private Dictionary<long, long> _lookAtMs = [];
    private long _sweepAtMs;

    /// <summary>Why the last sweep has left a row, or null.</summary>
    public string? WhyUnproven { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    private JobTable Table => queue.Table;

    /// <summary>Settles rows whose commit this process has seen. After a failure, a sweep finds them.</summary>
    public async Task SettleOwnAsync(DbConnection connection, List<JobRow> rows, CancellationToken stop)
    {
        await SettleAsync(connection, rows.FindAll(row => !row.Compensates), stop).ConfigureAwait(false);
        await queue.Proofs.DropCommittedAsync(connection, rows.FindAll(row => row.Compensates), stop)
            .ConfigureAwait(false);
    }

    /// <summary>Settles the rows of dead replicas and of rollbacks. Never throws: the next sweep tries again.</summary>
    public async Task SweepAsync(CancellationToken stop)
    {
        if (parts.Time.NowMs() < _sweepAtMs)
        {
            return;
        }

        try
        {
            List<long> listed = await queue.Database
                .UseAsync(connection => Table.ListUnsettledAsync(connection, stop), stop).ConfigureAwait(false);
            long nowMs = parts.Time.NowMs();
            _sweepAtMs = nowMs + (listed.Count / ListedRowsPerMs);
            _lookAtMs = listed.ToDictionary(seq => seq, seq => _lookAtMs.GetValueOrDefault(seq, nowMs));
            foreach (long[] page in listed.FindAll(seq => _lookAtMs[seq] <= nowMs).Chunk(OutboxTable.PageRows))
            {
                await queue.Database.UseAsync(connection => SweepPageAsync(connection, page, stop), stop)
                    .ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            WhyUnproven = Printable.Clause(e.Message);
        }
    }

    private async Task<bool> SweepPageAsync(DbConnection connection, long[] numbers, CancellationToken stop)
    {
        await queue.Origin.RenewAsync(connection, stop).ConfigureAwait(false);
        List<JobRow> page = await Table.ReadUnsettledAsync(connection, numbers, stop).ConfigureAwait(false);
        long nowMs = parts.Time.NowMs();
        page.ForEach(row => _lookAtMs[row.Seq] = nowMs + Math.Clamp(row.AgeMs / 4, PauseMsMin, PauseMsMax));
        HashSet<string> held =
            await queue.Origin.HeldAsync(connection, page.Select(row => row.Origin), stop).ConfigureAwait(false);
        HashSet<string> open = queue.Compensations.ListOpen();
        ILookup<bool, JobRow> free = page.Where(row => !held.Contains(row.Origin) && !open.Contains(row.Id))
            .ToLookup(row => row.Compensates);

        if (await FinishedAsync(_ofMessages, free[false], stop).ConfigureAwait(false) is [_, ..] messages)
        {
            // A commit is visible without its synchronous standby if its session was ended during the wait.
            await queue.Database.Application.Dialect.AwaitStandbysAsync(connection, stop).ConfigureAwait(false);
            await SettleAsync(connection, messages, stop).ConfigureAwait(false);
        }

        List<JobRow> calls = await FinishedAsync(_ofCalls, free[true], stop).ConfigureAwait(false);
        foreach (JobRow row in await queue.Proofs.DropCommittedAsync(connection, calls, stop).ConfigureAwait(false))
        {
            if (await queue.Proofs.TryReleaseAsync(connection, row, stop).ConfigureAwait(false))
            {
                JobLog.CallCompensated(logger, Printable.Of(row.Id), Printable.Of(row.Destination));
                queue.Workers.NoteDue(row.Target, inMs: 0);
            }
        }

        return true;
    }

    private async Task<List<JobRow>> FinishedAsync(
        UnfinishedTransactions transactions, IEnumerable<JobRow> rows, CancellationToken stop)
    {
        Dictionary<string, string> unfinished = await transactions.FindAsync(rows, stop).ConfigureAwait(false);
        WhyUnproven = unfinished.Values.FirstOrDefault() ?? WhyUnproven;
        return [.. rows.Where(row => !unfinished.ContainsKey(row.Action))];
    }

    private async Task SettleAsync(DbConnection connection, List<JobRow> rows, CancellationToken stop)
    {
        if (Table.Settle(rows) is { } settle)
        {
            await JobTable.CommitAsync(connection, [Table.Statements.BeginSending, settle], stop).ConfigureAwait(false);
            foreach (string lane in rows.Where(row => row.DueMs == 0).Select(row => row.Target).Distinct())
            {
                queue.Workers.NoteDue(lane, inMs: 0);
            }
        }
    }
}
