using System.Data.Common;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>Creates the inbox's tables, and deletes the rows whose retention has ended.</summary>
internal sealed class InboxKeeper(MessageDatabase database, TimeSpan retention, ILogger logger)
{
    private const int RowsAtOnce = 1_000;

    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(1), Longest = TimeSpan.FromMinutes(1);

    private volatile bool _isReady;

    public MessageDatabase Database => database;

    /// <summary>Each row has its own expiry, so programs with different retentions can share the table.</summary>
    public long RetentionSeconds => (long)Math.Ceiling(retention.TotalSeconds);

    public Task ProvideAsync(CancellationToken cancel) => _isReady ? Task.CompletedTask
        : database.UseApartAsync(connection => TryProvideAsync(connection, isNeeded: true, cancel), cancel);

    /// <summary>The tables were dropped.</summary>
    public void Forget() => _isReady = false;

    /// <summary>Throws if the tables cannot be used.</summary>
    public async Task<bool> TryProvideAsync(DbConnection connection, bool isNeeded, CancellationToken cancel) =>
        _isReady || (_isReady =
            await database.Statements.InboxTables.ProvideAsync(connection, isNeeded, cancel).ConfigureAwait(false));

    public async Task RunAsync(CancellationToken stop)
    {
        for (int failures = 0; !stop.IsCancellationRequested;)
        {
            try
            {
                await database.UseAsync(connection => DeleteExpiredAsync(connection, stop), stop).ConfigureAwait(false);
                failures = 0;
            }
            catch (Exception e)
            {
                Forget();
                if (++failures == 2 && !stop.IsCancellationRequested && !database.Kind.Store!.IsMissing(e))
                {
                    MessagingLog.TablesFailing(logger, "inbox", database.Name, e.Message);
                }
            }

            TimeSpan pause = !_isReady ? Shortest * Math.Min(2 + failures, 30)
                : retention < Longest ? retention
                : Longest;
            await Task.Delay(pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> DeleteExpiredAsync(DbConnection connection, CancellationToken stop)
    {
        if (!await TryProvideAsync(connection, isNeeded: false, stop).ConfigureAwait(false))
        {
            return false;
        }

        MessageSql sql = database.Statements;
        await sql.InboxTables.CheckVersionAsync(connection, stop).ConfigureAwait(false);
        List<long> deleted;
        do
        {
            deleted = await MessageSql.NumbersAsync(
                connection, $"{sql.Begin}; {sql.DeleteExpired}; COMMIT", [new("limit", RowsAtOnce)], stop)
                .ConfigureAwait(false);
        }
        while (deleted is [RowsAtOnce]);
        return true;
    }
}
