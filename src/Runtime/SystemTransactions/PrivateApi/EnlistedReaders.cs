using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>Queries the servers whether connections that have enlisted by themselves have written.</summary>
internal static class EnlistedReaders
{
    /// <summary>A write to a foreign table has a lock, but no transaction ID.</summary>
    private const string PostgreSqlWrites =
        "SELECT 1 WHERE txid_current_if_assigned() IS NOT NULL OR EXISTS (SELECT FROM pg_catalog.pg_locks "
        + "WHERE pid = pg_backend_pid() AND locktype = 'relation' AND mode <> 'AccessShareLock')";

    /// <summary>The pool resets these counters with the session. They include the statements of routines.</summary>
    private const string MySqlWrites =
        "SHOW SESSION STATUS WHERE Variable_name REGEXP '^Com_(insert|update|delete|replace|load)' AND Value <> '0'";

    /// <summary>True only if the server of every enlisted driver reports no write.</summary>
    public static async Task<bool> HaveOnlyReadAsync(Transaction transaction)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        foreach (object participant in EnlistedDrivers.Known!.Enlisted(transaction).Where(EnlistedDrivers.IsDriver))
        {
            using DbCommand? writes = QueryFor(participant);
            if (writes is null || await DriverSpans.StartOwn(writes, 0, static (own, _) => own.ExecuteScalarAsync())
                .ConfigureAwait(false) is not null)
            {
                return false;
            }
        }

        return true;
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
