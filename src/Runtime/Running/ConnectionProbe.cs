using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr;

/// <summary>
/// Checks whether the application can connect to a database. A full pool does not count as a failure of the database.
/// </summary>
internal static class ConnectionProbe
{
    private static readonly TimeSpan PoolWait = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns null if a connection works, and otherwise the reason.</summary>
    public static Task<string?> WhyNotAsync(XaDatabase database, CancellationToken cancellation) =>
        WhyNotAsync(database, database.Engine.RequirePrimaryAsync, cancellation);

    /// <summary>The overload with a custom check of the connection. The check fails by throwing.</summary>
    public static async Task<string?> WhyNotAsync(
        XaDatabase database, Func<DbConnection, CancellationToken, Task> check, CancellationToken cancellation)
    {
        using Deadline timeout = new(DatabaseLimits.Patience, database.Time, cancellation);
        try
        {
            Task<string?> pooled = TryAsync(database, database.Pool.Driver.OpenAsync, check, timeout.Token);
            await ((Task)pooled).WaitAsync(PoolWait, database.Time, timeout.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!pooled.IsCompleted)
            {
                // The pool may only be slow to connect, so its attempt goes on.
                Task<string?> unpooled =
                    TryAsync(database, database.Pool.Driver.OpenUnpooledAsync, check, timeout.Token);
                if (await Task.WhenAny(pooled, unpooled).Unwrap().ConfigureAwait(false) is null)
                {
                    return null;
                }
            }

            string? why = await pooled.ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            return why;
        }
        finally
        {
            await timeout.CancelAsync().ConfigureAwait(false);
        }
    }

    private static async Task<string?> TryAsync(
        XaDatabase database, Func<CancellationToken, ValueTask<DbConnection>> open,
        Func<DbConnection, CancellationToken, Task> check, CancellationToken timeout)
    {
        try
        {
            await ConnectAsync(open, mayRetry: true).WaitAsync(timeout).ConfigureAwait(false);
            return null;
        }
        catch (Exception e)
        {
            return timeout.IsCancellationRequested
                ? $"The database {database.Name} does not answer in time."
                : UnreachableAdvice.NoAnswer(database.Name, $"{Printable.Clause(e.Message)}.");
        }

        async Task ConnectAsync(Func<CancellationToken, ValueTask<DbConnection>> connect, bool mayRetry)
        {
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            DbConnection connection = await connect(timeout).ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                try
                {
                    await check(connection, timeout).ConfigureAwait(false);
                }
                catch (DbException) when (mayRetry && connection.State != ConnectionState.Open)
                {
                    // The server or a firewall has closed the connection while it was idle in the pool.
                    await ConnectAsync(database.Pool.Driver.OpenUnpooledAsync, mayRetry: false).ConfigureAwait(false);
                }
            }
        }
    }
}
