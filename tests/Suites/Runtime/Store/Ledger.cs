using System.Collections.Concurrent;
using System.Globalization;

namespace Ccr.Runtime.Tests;

/// <summary>What workers under load have told their callers, to be compared with two databases.</summary>
public sealed class Ledger(Db orders, Db stock)
{
    private const int RowsPerWorker = 1_000_000;

    private readonly ConcurrentDictionary<int, string> _told = [];
    private readonly List<Worker> _workers = [];
    private readonly List<Task> _listening = [];

    /// <summary>Lets a worker in the mode "load" begin, and waits until it commits.</summary>
    public Task StartAsync(Worker worker)
    {
        _workers.Add(worker);
        _listening.Add(ListenAsync(worker));
        worker.Write(_workers.Count * RowsPerWorker, orders, stock);
        return CommitsAsync(worker);
    }

    /// <summary>Waits until it has committed more transactions.</summary>
    public Task CommitsAsync(Worker worker, int more = 30)
    {
        int number = _workers.IndexOf(worker) + 1;
        int Commits() => _told.Count(one => one.Key / RowsPerWorker == number && IsCommitted(one.Value));
        int before = Commits();
        return Until.TrueAsync(() => Commits() > before + more, $"worker {number} commits", 120_000);
    }

    /// <summary>After all workers have ended: no transaction is split, and no caller was misinformed.</summary>
    public async Task AssertWholeAsync()
    {
        await Task.WhenAll(_listening);
        string[] inOrders = [];
        await Until.TrueAsync(
            async () => !await orders.HasPreparedAsync() && !await stock.HasPreparedAsync()
                && Enumerable.SequenceEqual(inOrders = await RowsAsync(orders), await RowsAsync(stock)),
            "both databases have the same rows, and nothing is prepared", 120_000);
        HashSet<int> rows = [.. inOrders.Select(row => int.Parse(row, CultureInfo.InvariantCulture))];
        Assert.All(_told, one => Assert.True(
            one.Value == "in doubt" || IsCommitted(one.Value) == rows.Contains(one.Key),
            $"{one.Key} was answered with: {one.Value}"));
    }

    private static bool IsCommitted(string answer) => answer is "manager" or "database" or "committed";

    private static async Task<string[]> RowsAsync(Db database) => (await database.AskAsync(database.IsMariaDb
        ? "SET group_concat_max_len = 10000000; SELECT GROUP_CONCAT(id ORDER BY id) FROM t"
        : "SELECT string_agg(id::text, ',' ORDER BY id) FROM t")).Split(',');

    private async Task ListenAsync(Worker worker)
    {
        try
        {
            while ((await worker.AnswerAsync()).Split(' ', 2) is [string row, string answer])
            {
                _told[int.Parse(row, CultureInfo.InvariantCulture)] = answer;
            }
        }
        catch (InvalidOperationException)
        {
            // The worker has ended.
        }
    }
}
