using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <content>
/// Behind PgBouncer, transactions that wait for a row can fill the pool, while the row's holder waits for the log. So
/// the connection keeps its session by ending each statement with the BEGIN of the next one (ADR 0021).
/// </content>
internal sealed partial class StoreConnection
{
    /// <summary>
    /// The most replicas for which the pool is probed with a burst: half of PgBouncer's default pool. More replicas
    /// keep sessions only if the pool already shows enough of them.
    /// </summary>
    private const int FillForReplicasMax = 9;
    private const int PoolCheckMs = 5_000, FillMs = 1_000, FillAgainMs = 600_000;

    private const string Begin = "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; SET LOCAL lock_timeout = '2s'; ";

    /// <summary>The server takes the session back from a process that is paused.</summary>
    private const string IdleLimit = "SET LOCAL idle_in_transaction_session_timeout = '5s'";

    private const string PoolQuery = $"""
        SELECT (SELECT count(*) FROM ccr.slots WHERE status = '{SlotRow.Taken}'), count(*), count(*) FILTER (
            WHERE xact_start IS NOT NULL AND application_name NOT LIKE 'ccr-manager {StoreSql.SessionName} %')
        FROM pg_catalog.pg_stat_activity WHERE datname = current_database() AND usename = session_user
            AND application_name <> '' AND client_addr IS NOT DISTINCT FROM inet_client_addr()
        """;

    private volatile bool _keepsSession;
    private bool _isInTransaction;
    private long _nextPoolCheckMs, _fillAtMs;

    /// <summary>The heartbeat shares the session that the writer keeps.</summary>
    private StoreConnection Route => isHeartbeat && Writer is { _keepsSession: true } writer ? writer : this;

    /// <summary>Decides every few seconds whether the pool can spare a session. The method throws nothing.</summary>
    private void CheckPool(CancellationToken cancel)
    {
        long now = databases.Time.NowMs();
        if (_session is not { IsDirect: false } || now < Volatile.Read(ref _nextPoolCheckMs))
        {
            return;
        }

        Volatile.Write(ref _nextPoolCheckMs, now + PoolCheckMs);
        try
        {
            Pool pool = ReadPool(cancel);
            if (_keepsSession && pool.Transactions == 0)
            {
                // PgBouncer's PAUSE and RECONNECT wait for the end of each transaction. Nothing can queue just now.
                Use(_ => "SELECT 1", row => 0, cancel, mayKeep: false);
            }
            else if (!_keepsSession && !pool.HasRoom && pool.Replicas <= FillForReplicasMax && now >= _fillAtMs)
            {
                _fillAtMs = now + FillAgainMs;
                Blocking.Run(FillAsync((2 * pool.Replicas) + 1, cancel));
                pool = ReadPool(cancel);
            }

            _keepsSession |= pool.HasRoom;
            _ = _keepsSession ? Run("SELECT 1", row => 0, cancel) : null;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The heartbeat reports a store that is down.
        }
    }

    private Pool ReadPool(CancellationToken cancel) =>
        Run(PoolQuery, row => new Pool((int)row.Number(0), row.Number(1), row.Number(2)), cancel)[0];

    /// <summary>Puts statements into a transaction where the session needs that.</summary>
    private string Wrap(string statements, bool mayKeep)
    {
        if (_session!.IsDirect)
        {
            return _session.Before + statements + _session.After;
        }

        string text = $"{(_isInTransaction ? "" : Begin)}{statements}; COMMIT";
        _isInTransaction = mayKeep && _keepsSession;
        return _isInTransaction ? $"{text}; {Begin}{IdleLimit}" : text;
    }

    /// <summary>
    /// Opens a burst of transactions. A pooler opens sessions only on demand, so its size shows only after a burst.
    /// </summary>
    private async Task FillAsync(int sessions, CancellationToken cancel)
    {
        List<DbConnection> connections = [];
        try
        {
            while (connections.Count < sessions)
            {
                connections.Add(await databases.ConnectToStoreAsync(cancel).ConfigureAwait(false));
            }

            using Deadline deadline = new(TimeSpan.FromMilliseconds(FillMs), databases.Time, cancel);
            await Task.WhenAll(connections.Select(one => Sql.CommitAsync(one, $"BEGIN; {IdleLimit}", deadline.Token)))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAll(connections.Select(one => Sql.CommitAsync(one, "ROLLBACK", cancel)))
                .ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is TimeoutException)
        {
            // The pool is smaller, or busy. The caller counts its sessions afterwards.
        }
        finally
        {
            connections.ForEach(one => one.Dispose());
        }
    }

    /// <param name="Replicas">The taken slots of all applications in the store.</param>
    /// <param name="Sessions">The pooler's sessions that an application has used.</param>
    /// <param name="Transactions">The open transactions, except for those of stores.</param>
    private sealed record Pool(int Replicas, long Sessions, long Transactions)
    {
        /// <summary>Most of the pool stays for the applications, even if every replica keeps a session.</summary>
        public bool HasRoom => Sessions > 2 * Replicas;
    }
}
