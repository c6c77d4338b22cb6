using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;

namespace Ccr.LocalQueues;

/// <summary>Each sale inserts a row and sends a message. Its handler inserts another row.</summary>
internal static class Load
{
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(1), Limit = TimeSpan.FromSeconds(100);
    private static readonly ConcurrentDictionary<int, Sale> Open = [];
    private static int s_lastId;

    /// <summary>Sales a second, until the last handler has committed.</summary>
    public static async Task<double> RateAsync(Func<int, Task> sell, int senders)
    {
        (long start, int before) = (Stopwatch.GetTimestamp(), s_lastId);
        await Task.WhenAll(Enumerable.Range(0, senders).Select(_ => Task.Run(async () =>
        {
            while (Stopwatch.GetElapsedTime(start) < Turn)
            {
                await sell(Begin().Id);
            }
        })));
        await Task.WhenAll(Open.Values.Select(one => one.Handled.Task)).WaitAsync(Limit);
        Open.Clear();
        return (s_lastId - before) / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    /// <summary>The median microseconds from a commit to the start of its handler, in an idle application.</summary>
    public static async Task<double> DelayAsync(Func<int, Task> sell, int count)
    {
        List<double> delays = [];
        while (delays.Count < count)
        {
            await Task.Delay(20);
            Sale sale = Begin();
            await sell(sale.Id);
            await sale.Handled.Task.WaitAsync(Limit);
            delays.Add(Math.Max(1, Stopwatch.GetElapsedTime(sale.CommittedAt, sale.StartedAt).TotalMicroseconds));
        }

        return delays.Order().ElementAt(count / 2);
    }

    public static void Committed(int id) => Open[id].CommittedAt = Stopwatch.GetTimestamp();

    public static void Started(int id) => Open.GetValueOrDefault(id)?.StartedAt = Stopwatch.GetTimestamp();

    public static void Handled(int id) => Open.GetValueOrDefault(id)?.Handled.TrySetResult();

    public static async Task InsertAsync(DbConnection connection, int id)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = $"INSERT INTO sales VALUES ({id})";
        await command.ExecuteNonQueryAsync();
    }

    private static Sale Begin()
    {
        int id = Interlocked.Increment(ref s_lastId);
        return Open[id] = new Sale(id);
    }

    private sealed class Sale(int id)
    {
        public int Id => id;

        public long CommittedAt { get; set; }

        public long StartedAt { get; set; }

        public TaskCompletionSource Handled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
