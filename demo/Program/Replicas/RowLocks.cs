using System.Diagnostics;
using Npgsql;

namespace Ccr.Demo;

/// <summary>Asks PostgreSQL servers, and not Ccr, how long transactions keep their rows locked.</summary>
/// <param name="servers">A connection string for each.</param>
internal sealed class RowLocks(params string[] servers)
{
    private const int PollMs = 20, StuckMs = 150, AttemptsMax = 500;
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(3);

    /// <summary>
    /// Stops a replica until that catches it with a prepared branch, which is the worst moment. Returns the timestamp
    /// of that stop.
    /// </summary>
    internal async Task<long> CatchAsync(Func<Task> stop, Func<Task> resume, CancellationToken cancellation)
    {
        string stuck = "SELECT count(*) FROM pg_prepared_xacts "
            + $"WHERE prepared < clock_timestamp() - interval '{StuckMs * 2 / 3} ms'";
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            await stop().ConfigureAwait(false);
            long stoppedAt = Stopwatch.GetTimestamp();
            await Task.Delay(StuckMs, cancellation).ConfigureAwait(false);
            if ((await AskAsync(stuck, cancellation).ConfigureAwait(false)).Sum() > 0)
            {
                return stoppedAt;
            }

            await resume().ConfigureAwait(false);
            await Task.Delay(Random.Shared.Next(20, 120), cancellation).ConfigureAwait(false);
        }

        throw new DemoFailedException("The replica was never seen with a prepared branch.");
    }

    /// <summary>Waits until every transaction that has written by now has ended, whether open or prepared.</summary>
    /// <returns>The time since the timestamp.</returns>
    internal async Task<TimeSpan> ReleasedAsync(long since, CancellationToken cancellation)
    {
        long[] next = await AskAsync("SELECT pg_current_xact_id()::text::bigint", cancellation).ConfigureAwait(false);
        while ((await AskAsync("SELECT pg_snapshot_xmin(pg_current_snapshot())::text::bigint", cancellation)
            .ConfigureAwait(false)).Zip(next).Any(server => server.First < server.Second))
        {
            await Task.Delay(PollMs, cancellation).ConfigureAwait(false);
            if (Stopwatch.GetElapsedTime(since) > WaitMax)
            {
                throw new DemoFailedException($"Rows are still locked after {WaitMax.TotalMinutes} minutes.");
            }
        }

        return Stopwatch.GetElapsedTime(since);
    }

    private Task<long[]> AskAsync(string query, CancellationToken cancellation) => Task.WhenAll(servers.Select(
        async server =>
        {
            using NpgsqlConnection connection = new(server);
            await connection.OpenAsync(cancellation).ConfigureAwait(false);
            using NpgsqlCommand command = new(query, connection);
            return (long)(await command.ExecuteScalarAsync(cancellation).ConfigureAwait(false))!;
        }));
}
