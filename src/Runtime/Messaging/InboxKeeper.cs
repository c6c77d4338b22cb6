using System.Data.Common;
using Ccr.CcrManager;
using Ccr.Common.Utilities;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>Creates the inbox's tables, and deletes the rows whose retention has ended.</summary>
internal sealed class InboxKeeper(MessageDatabase database, TimeSpan retention, ILogger logger)
{
    private const int RowsAtOnce = 1_000;

    private static readonly TimeSpan IntervalMin = TimeSpan.FromSeconds(1), IntervalMax = TimeSpan.FromMinutes(1);

    private readonly PeriodicJob _job = new("the cleanup of the inbox", TimeSpan.Zero, database.Time, logger);
    private volatile bool _isReady;
    private int _failures;

    public MessageDatabase Database => database;

    /// <summary>Each row has its own expiry, so programs with different retentions can share the table.</summary>
    public long RetentionSeconds => (long)Math.Ceiling(retention.TotalSeconds);

    public Task ProvideAsync(CancellationToken cancel) => _isReady ? Task.CompletedTask
        : database.UseDetachedAsync(connection => TryProvideAsync(connection, isNeeded: true, cancel), cancel);

    /// <summary>Makes the next use check the tables again, because they may have been dropped.</summary>
    public void Forget() => _isReady = false;

    /// <summary>
    /// Checks the tables, and creates them if they are needed. Returns false if they do not exist. Throws if they
    /// cannot be used.
    /// </summary>
    public async Task<bool> TryProvideAsync(DbConnection connection, bool isNeeded, CancellationToken cancel) =>
        _isReady || (_isReady =
            await database.Statements.InboxTables.ProvideAsync(connection, isNeeded, cancel).ConfigureAwait(false));

    public Task RunAsync(CancellationToken stop) => _job.RunAsync(CleanUpAsync, stop);

    private async Task CleanUpAsync(CancellationToken stop)
    {
        try
        {
            await database.UseAsync(connection => DeleteExpiredAsync(connection, stop), stop).ConfigureAwait(false);
            _failures = 0;
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            Forget();
            if (++_failures == 2 && !database.Kind.Store!.IsMissing(e))
            {
                MessagingLog.TablesFailing(logger, "inbox", database.Name, e.Message);
            }
        }

        _job.Interval = !_isReady ? IntervalMin * Math.Min(2 + _failures, 30)
            : retention < IntervalMax ? retention
            : IntervalMax;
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
