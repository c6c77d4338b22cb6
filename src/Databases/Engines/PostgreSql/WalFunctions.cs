using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>Hosted servers such as Aurora reject PostgreSQL's WAL functions, each with a SQLSTATE of its own.</summary>
internal static class WalFunctions
{
    /// <summary>Returns the result of a query that uses those functions, or null if a primary rejects it.</summary>
    /// <param name="connection">The query's connection, without a transaction.</param>
    /// <param name="query">The running query.</param>
    /// <param name="cancel">Ends the wait.</param>
    public static async Task<T?> UnlessRejectedAsync<T>(
        DbConnection connection, Task<T?> query, CancellationToken cancel)
        where T : class
    {
        try
        {
            return await query.ConfigureAwait(false);
        }
        catch (DbException e) when (XaDialect.IsAnswer(e, connection))
        {
            // A standby gives the same transient SQLSTATE as Aurora, and has the functions after its promotion.
            if (e.IsTransient && await Sql.ScalarAsync(connection, "SELECT pg_is_in_recovery()", cancel)
                .ConfigureAwait(false) is not false)
            {
                throw;
            }

            return null;
        }
    }
}
