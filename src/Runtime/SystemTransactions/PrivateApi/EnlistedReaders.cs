using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Connections that have enlisted by themselves, and have only read. Each is moved to a transaction of its own, so that
/// none prepares a branch which nothing would recover.
/// </summary>
internal sealed class EnlistedReaders(List<CommittableTransaction> committed, CommittableTransaction rolledBack)
    : IDisposable
{
    /// <summary>A write to a foreign table has a lock, but no transaction ID.</summary>
    private const string PostgreSqlWrites =
        "SELECT 1 WHERE txid_current_if_assigned() IS NOT NULL OR EXISTS (SELECT FROM pg_catalog.pg_locks "
        + "WHERE pid = pg_backend_pid() AND locktype = 'relation' AND mode NOT IN ('AccessShareLock', 'SIReadLock'))";

    /// <summary>The pool resets these counters with the session. They include the statements of routines.</summary>
    private const string MySqlWrites =
        "SHOW SESSION STATUS WHERE Variable_name REGEXP '^Com_(insert|update|delete|replace|load)' AND Value <> '0'";

    /// <summary>The first enlisted driver whose server does not confirm that it has only read, or null.</summary>
    public static async Task<object?> FindWriterAsync(Transaction transaction)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        foreach (object driver in EnlistedDrivers.Of(transaction))
        {
            if (!await HasOnlyReadAsync(driver).ConfigureAwait(false))
            {
                return driver;
            }
        }

        return null;
    }

    /// <summary>
    /// Takes the drivers out of a transaction, and leaves its other participants. Null if impossible.
    /// </summary>
    public static EnlistedReaders? TryTake(Transaction transaction)
    {
        if (EnlistedDrivers.Known is not { CanReplace: true } runtime)
        {
            return null;
        }

        // Npgsql commits, because a rollback would undo SET and NOTIFY. Other drivers would prepare for a commit.
        List<CommittableTransaction> committed = [];
        CommittableTransaction rolledBack = new(TimeSpan.Zero);
        lock (runtime.LockOf(transaction))
        {
            bool isActive = transaction.TransactionInformation.Status == TransactionStatus.Active;
            foreach (DriverEntry seat in runtime.Enlistments(transaction).Select(runtime.SeatOf)
                .Where(one => isActive && EnlistedDrivers.IsDriver(one.Driver)))
            {
                seat.Give(new RuntimeEnlistments.Probe());
                if (seat.Driver is ISinglePhaseNotification alone && EnlistedDrivers.IsNpgsql(alone))
                {
                    committed.Add(new CommittableTransaction(TimeSpan.Zero));
                    committed[^1].EnlistVolatile(alone, EnlistmentOptions.None);
                }
                else
                {
                    rolledBack.EnlistVolatile(seat.Driver, EnlistmentOptions.None);
                }
            }
        }

        EnlistedReaders readers = new(committed, rolledBack);
        try
        {
            // The runtime would ask a lone driver to commit in one phase, by a reference that is not replaced.
            transaction.EnlistVolatile(new RuntimeEnlistments.Probe(), EnlistmentOptions.None);
            return readers;
        }
        catch
        {
            readers.Dispose();
            throw;
        }
    }

    /// <summary>Commits what the connections have set. Call it only if the transaction has committed.</summary>
    public void Commit() => committed.ForEach(static one => End(one.Commit));

    /// <summary>Rolls back what has not been committed, and so releases the connections.</summary>
    public void Dispose()
    {
        committed.ForEach(static one => End(one.Dispose));
        End(rolledBack.Dispose);
    }

    private static void End(Action end)
    {
        try
        {
            end();
        }
        catch (Exception e) when (e is TransactionException || XaDialect.IsOfDriver(e))
        {
            // The connection has changed no data, so its end says nothing about the transaction.
        }
    }

    private static async Task<bool> HasOnlyReadAsync(object driver)
    {
        try
        {
            using DbCommand? writes = QueryFor(driver);
            return writes is not null && await DriverSpans
                .StartOwn(writes, 0, static (own, _) => own.ExecuteScalarAsync()).ConfigureAwait(false) is null;
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) && !TransientErrors.IsTransient(e))
        {
            return false; // a statement has failed there, or a reader is open
        }
    }

    /// <summary>
    /// Creates the write check on a participant's session. That session stays with the transaction, even after the
    /// application has closed its connection.
    /// </summary>
    private static DbCommand? QueryFor(object participant)
    {
        if (NpgsqlNames.EnlistedConnector.ValueOf(participant) is { } session)
        {
            return (DbCommand?)NpgsqlNames.CreateCommand.InvokerFor(session)?.Invoke(session, PostgreSqlWrites);
        }

        DbCommand? command = (MySqlNames.EnlistedConnection.ValueOf(participant) as DbConnection)?.CreateCommand();
        command?.CommandText = MySqlWrites;
        return command;
    }
}
