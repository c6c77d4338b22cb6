using System.Collections.Concurrent;
using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>
/// Stores compensations outside their transactions. All callers share one connection, which is not from their pool, and
/// those that wait at the same time share one commit.
/// </summary>
internal sealed class Compensations(JobQueue queue, OutboxRelay relay)
{
    private const int BatchRows = 100, BatchBytes = 1024 * 1024, FullServerPauseMs = 10;

    /// <summary>Behind a pooler whose connections the callers hold, the wait would never end.</summary>
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(15);

    private readonly Lock _lock = new();
    private readonly Queue<(JobRow Row, TaskCompletionSource Stored)> _waiting = [];

    /// <summary>The calls of this process whose transactions may still run. A sweep need not ask about them.</summary>
    private readonly ConcurrentDictionary<string, TransactionContext> _open = [];
    private bool _isWriting;

    private MessageDatabase Database => queue.Database;

    /// <summary>
    /// Returns when the message is durable, also on the standbys. The transaction must have written the first row of
    /// the proof. After an exception, the call must not be made.
    /// </summary>
    public async Task StoreAsync(
        CcrRuntime ccr, TransactionContext context, OutboxMessage message, string headers, string target,
        CancellationToken cancel)
    {
        // Only the writer's log knows of damage, so a scan of the databases is no proof.
        OutboxAction action = relay.Actions.Of(context);
        action = action.Has(OutboxAction.InLog) || action.Has(OutboxAction.NoLog) ? action
            : action with { Words = [OutboxAction.InLog, .. action.Words] };
        string origin = await queue.Origin.ProvideAsync(cancel).ConfigureAwait(false);
        JobRow row = queue.RowOf(message, headers, target, $"{action}", origin, compensates: true);
        _open[row.Id] = context;
        try
        {
            await Enqueue(row).WaitAsync(StoreTimeout, Database.Time, cancel).ConfigureAwait(false);
        }
        catch (TimeoutException e) when (e.InnerException is null)
        {
            throw new TimeoutException(
                $"The call was not made, because {Database.Name} has not stored its compensation in time. That needs "
                + "one more connection. Behind a pooler, keep Maximum Pool Size below the size of the pooler's pool.",
                e);
        }

        // The callback also makes the commit wait for the standbys.
        context.AfterCommit(ccr.Client, CommitCallbacks.Of(() =>
        {
            _open.TryRemove(row.Id, out _);
            queue.Workers.Offer(row);
        }));
    }

    /// <summary>The IDs of the calls whose transactions still run in this process.</summary>
    public HashSet<string> ListOpen()
    {
        foreach (KeyValuePair<string, TransactionContext> ended in _open.Where(one => !IsOpen(one.Value)))
        {
            _open.TryRemove(ended);
        }

        return [.. _open.Keys];
    }

    private static bool IsOpen(TransactionContext context) => context switch
    {
        TransactionContext.Root root => root.Action.State.IsOpen,
        TransactionContext.Subordinate request => !request.Branch.Slot.IsClosed,
    };

    private Task Enqueue(JobRow row)
    {
        TaskCompletionSource stored = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            _waiting.Enqueue((row, stored));
            if (!_isWriting)
            {
                _isWriting = true;
                _ = DetachedTask.Run(WriteAllAsync);
            }
        }

        return stored.Task;
    }

    private List<(JobRow Row, TaskCompletionSource Stored)> TakeBatch()
    {
        lock (_lock)
        {
            List<(JobRow Row, TaskCompletionSource Stored)> batch = [];
            for (long bytes = 0; batch.Count < BatchRows && bytes < BatchBytes && _waiting.Count > 0;)
            {
                batch.Add(_waiting.Dequeue());
                bytes += batch[^1].Row.Body!.Length;
            }

            _isWriting = batch.Count > 0;
            return batch;
        }
    }

    private async Task WriteAllAsync()
    {
        while (TakeBatch() is [_, ..] batch)
        {
            Task write = WriteAsync(batch.ConvertAll(one => one.Row));
            await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            batch.ForEach(one => one.Stored.SetFromTask(write));
        }
    }

    /// <summary>
    /// A statement is never repeated, because a second copy of a message would find its proof deleted. If the callers
    /// have filled the server, it waits for the connection of the queue's loop.
    /// </summary>
    private async Task WriteAsync(List<JobRow> rows)
    {
        using Deadline timeout = new(StoreTimeout, Database.Time);
        while (true)
        {
            try
            {
                await Database.UseAsync(connection => InsertAsync(connection, rows, timeout.Token), timeout.Token)
                    .ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (ConnectFailure.Is(e) && DatabaseErrors.IsSessionLimit(e))
            {
                await Database.Time.DelayAsync(FullServerPauseMs, CancellationToken.None).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (timeout.IsCancellationRequested)
            {
                throw new TimeoutException();
            }
        }
    }

    private async Task<bool> InsertAsync(DbConnection connection, List<JobRow> rows, CancellationToken cancel)
    {
        JobTable table = queue.Table;
        IEnumerable<string> inserts = rows.Select((_, i) => table.Insert(Database.NameOnServer, i, compensates: true));
        List<long> numbers = await MessageSql.NumbersAsync(
            connection, string.Join("; ", [table.Statements.Begin, .. inserts, "COMMIT"]),
            [.. rows.SelectMany(JobTable.ValuesOf)], cancel).ConfigureAwait(false);
        foreach ((JobRow row, long number) in rows.Zip(numbers))
        {
            row.Seq = number;
        }

        await Database.Application.Standbys.AwaitIfAnyAsync(connection, cancel).ConfigureAwait(false);
        return true;
    }
}
