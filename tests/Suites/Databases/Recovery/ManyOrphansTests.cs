using System.Diagnostics;
using System.Text;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Resources.Databases.Tests;

/// <summary>
/// Time grows no faster than the work. Each limit is many times what it takes, and a fraction of what a question that
/// looks at each prepared transaction once for each other one would.
/// </summary>
[Trait("Category", "Long")]
public sealed class ManyOrphansTests
{
    private const int Many = 12_000;

    [Fact]
    public async Task ThousandsOfPreparedTransactionsAreSeenWhileOthersCommitAndWait()
    {
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync(
            $"max_prepared_transactions={Many}", "max_locks_per_transaction=10", "fsync=off", "deadlock_timeout=1h");
        await cluster.ExecuteAsync("CREATE TABLE t (i int); CREATE TABLE other (i int)");
        for (int from = 0; from < Many; from += 1_000)
        {
            StringBuilder all = new();
            foreach (int i in Enumerable.Range(from, 1_000))
            {
                all.Append(
                    System.Globalization.CultureInfo.InvariantCulture,
                    $"BEGIN; INSERT INTO t VALUES ({i}); PREPARE TRANSACTION 'many {i}';");
            }

            await cluster.ExecuteAsync(all.ToString());
        }

        await using NpgsqlConnection one = await OpenAsync(cluster), locker = await OpenAsync(cluster),
            behind = await OpenAsync(cluster);
        using CancellationTokenSource enough = new();
        Task commits = CommitAsync(cluster, enough.Token);
        await using NpgsqlCommand wait = new("LOCK TABLE t", locker), queued = new("INSERT INTO t VALUES (0)", behind);
        await using NpgsqlTransaction transaction = await locker.BeginTransactionAsync();
        Task waiting = wait.ExecuteNonQueryAsync(enough.Token); // for all of them
        await WaitersAsync(cluster, 1);
        Task second = queued.ExecuteNonQueryAsync(enough.Token);
        await WaitersAsync(cluster, 2);

        long began = Stopwatch.GetTimestamp();
        Assert.Equal(Many, (await PostgreSqlDialect.Instance.ScanAsync(one)).Count);
        Assert.InRange(Stopwatch.GetElapsedTime(began).TotalSeconds, 0, 5);
        began = Stopwatch.GetTimestamp();
        IReadOnlyList<OrphanDetails> costs = await PostgreSqlDialect.Instance.OrphansAsync(one);
        Assert.InRange(Stopwatch.GetElapsedTime(began).TotalSeconds, 0, 8);
        Assert.Equal(Many, costs.Count);
        Assert.All(costs, cost => Assert.Equal((2, 2), (cost.LocksHeld, cost.SessionsBlocked)));

        await enough.CancelAsync();
        await Record.ExceptionAsync(() => Task.WhenAll(waiting, second));
        await commits;
    }

    private static Task WaitersAsync(PostgreSqlCluster cluster, int count) => Until.TrueAsync(
        async () => await cluster.ScalarAsync("SELECT count(*) FROM pg_locks WHERE NOT granted")
            == count.ToString(System.Globalization.CultureInfo.InvariantCulture),
        $"{count} wait");

    private static async Task CommitAsync(PostgreSqlCluster cluster, CancellationToken enough)
    {
        await using NpgsqlConnection one = await OpenAsync(cluster);
        await using NpgsqlCommand insert = new("INSERT INTO other VALUES (1)", one);
        while (!enough.IsCancellationRequested)
        {
            await insert.ExecuteNonQueryAsync(CancellationToken.None);
        }
    }

    private static async Task<NpgsqlConnection> OpenAsync(PostgreSqlCluster cluster)
    {
        NpgsqlConnection connection = new(cluster.ConnectionString(more: "Pooling=false;Enlist=false"));
        await connection.OpenAsync();
        return connection;
    }
}
