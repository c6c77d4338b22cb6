using Ccr.AtomicActionLog;
using Ccr.CcrManager;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;

namespace Ccr.Runtime.Tests;

/// <summary>The application blocks every thread of the pool, and the pool has reached its maximum.</summary>
[Trait("Category", "Long")]
public sealed class StarvedPoolTests(Servers servers, ITestOutputHelper output) : StoreTest(servers, output)
{
    /// <summary>Few reads of a single statement need the pool. So many writes also include a snapshot.</summary>
    private const int Many = BatchLog.BatchesPerSnapshot + 1;

    [Theory]
    [InlineData("direct", Many)]
    [InlineData("mariadb", Many)]
    [InlineData("serializable", 10)]
    [InlineData("pgbouncer", 10)]
    public async Task Heartbeats_and_log_writes_go_on(string kind, int writes)
    {
        Db orders = await DatabaseAsync("orders", kind == "mariadb");
        await using PgBouncer? pooler = kind == "pgbouncer" ? await PgBouncer.StartAsync(PostgreSql) : null;
        if (kind == "serializable")
        {
            await orders.AskAsync($"ALTER DATABASE {orders.Own} SET default_transaction_isolation = serializable");
        }

        // The gate needs the pool of this process, so the store connects past it.
        DatabasesOptions options = OptionsOf(orders);
        int port = pooler?.Port ?? (orders.IsMariaDb ? MariaDb.Port : PostgreSql.Port);
        options.Databases[orders.Name].Connection = $"{orders.Text};Port={port}";
        SqlSlotStore store = StoreIn(orders, options);
        using Owner owner = await ClaimAsync(store);
        using SemaphoreSlim flushed = new(0);
        using LogWriter writer = new(owner.Log, 1, (_, _) => flushed.Release(), _ => { });

        using (new Starvation())
        {
            for (ulong counter = 1; counter <= (ulong)writes; counter++)
            {
                writer.Hand(0, [(new LogCommit(owner.Action(counter), null, null, [], []), true)], writes: false);
                Assert.True(flushed.Wait(SqlHeartbeat.DownAfter), $"Write {counter} has stalled.");
            }

            for (int beat = 1; beat <= 2; beat++)
            {
                long? before = store.Heartbeat.Status.AnsweredAt;
                Assert.True(
                    SpinWait.SpinUntil(() => store.Heartbeat.Status.AnsweredAt > before, SqlHeartbeat.DownAfter),
                    $"Heartbeat {beat} has stalled.");
            }
        }

        Assert.Equal(writes, (await SuspectAsync(orders, owner)).Recovered.Count());
    }

    private sealed class Starvation : IDisposable
    {
        private readonly ManualResetEventSlim _ended = new();
        private readonly int _max, _maxPorts;

        public Starvation()
        {
            ThreadPool.GetMaxThreads(out _max, out _maxPorts);
            ThreadPool.GetMinThreads(out int threads, out _);
            threads = Math.Max(threads, Math.Max(ThreadPool.ThreadCount, Environment.ProcessorCount));
            Assert.True(ThreadPool.SetMaxThreads(threads, _maxPorts));
            for (int i = 0; i < threads; i++)
            {
                ThreadPool.UnsafeQueueUserWorkItem(_ => _ended.Wait(), null);
            }
        }

        public void Dispose()
        {
            _ended.Set();
            ThreadPool.SetMaxThreads(_max, _maxPorts);
        }
    }
}
