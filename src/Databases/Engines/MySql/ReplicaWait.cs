using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Waits until MariaDB's semi-synchronous replica has a prepared branch. With the wait point AFTER_COMMIT, XA PREPARE
/// does not wait, but a COMMIT does. The replica receives the binary log in order, so a later commit covers the branch.
/// Concurrent branches share that commit. It has a connection of its own, because they may have the whole pool.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The timer closes the connection, and is then idle.")]
internal sealed class ReplicaWait(XaDatabase database)
{
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _turn = new(1, 1);
    private DbConnection? _connection;
    private ITimer? _idle;
    private long _requested, _covered, _server;

    private MySqlDecisions Table => (MySqlDecisions)database.Decider.Store;

    /// <summary>Call it after XA PREPARE has returned. Throws if the replica may lack the branch.</summary>
    /// <param name="server">The server_id of the server that has prepared the branch.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task WaitAsync(long server, CancellationToken cancel)
    {
        long request = Interlocked.Increment(ref _requested);
        await _turn.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            if (_covered < request)
            {
                long last = Volatile.Read(ref _requested);
                await DetachedTask.Run(() => CommitAsync(cancel)).ConfigureAwait(false);
                _covered = last;
            }

            if (_server != server)
            {
                throw new ExplainedException(RefusalCode.RetryLater,
                    "Another server has taken over since the branch began. Retry as a new transaction.");
            }
        }
        catch
        {
            await CloseAsync().ConfigureAwait(false);
            throw;
        }
        finally
        {
            _idle?.Change(IdleTime, Timeout.InfiniteTimeSpan);
            _turn.Release();
        }
    }

    private async Task CommitAsync(CancellationToken cancel)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        _idle ??= database.Time.CreateTimer(
            _ => CloseIfIdle(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        try
        {
            if (_connection is null)
            {
                _connection = await database.Pool.Driver.OpenUnpooledAsync(cancel).ConfigureAwait(false);
                if (!await Table.ProvideForMarksAsync(_connection, database.Decider.MayCreateTable)
                    .ConfigureAwait(false))
                {
                    throw NoTable(null);
                }
            }

            _server = await Table.CommitProbeAsync(_connection, cancel).ConfigureAwait(false);
        }
        catch (DbException e) when (Table.FaultOf(e) == TableFault.Denied)
        {
            throw NoTable(e);
        }
    }

    private static ExplainedException NoTable(Exception? cause) => new(RefusalCode.NotPermitted,
        "rpl_semi_sync_master_wait_point is AFTER_COMMIT, so XA PREPARE does not wait for the replica, and a failover "
        + "could split the transaction. Set it to AFTER_SYNC, also on the replicas. Or create the table ccr_decisions "
        + "with its grants (docs/operations/database-setup.md), through which Ccr can wait.", cause);

    private void CloseIfIdle()
    {
        if (_turn.Wait(0))
        {
            _ = CloseAsync(); // it gives up the connection before it first waits
            _turn.Release();
        }
    }

    private async Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _connection, null) is { } open)
        {
            await open.DisposeAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
