using System.Collections.Concurrent;
using System.Text.Json;
using Ccr.Messaging;
using Ccr.TestSupport;

namespace Ccr.Demo.Messages;

/// <summary>What is killed with SIGKILL, and then started again.</summary>
public enum Victim
{
    Worker,
    OrdersServer,
    StockServer,
    Broker,
}

/// <summary>Sends orders to workers, kills processes while they are handled, and checks the result.</summary>
/// <param name="broker">Its queues are replaced.</param>
/// <param name="product">The kind of both database servers.</param>
/// <param name="say">Gets a line for each step.</param>
public sealed class Campaign(ICampaignBroker broker, Product product, Action<string> say)
{
    private const int HandledBeforeKill = 20;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(4), Poll = TimeSpan.FromMilliseconds(20);

    private readonly ConcurrentQueue<(int Order, string MessageId, bool IsEarly)> _replies = [];
    private readonly List<Order> _sent = [];
    private readonly List<(ServiceProcess Process, string Log)> _workers = [];
    private ShopDatabase _orders = null!, _stock = null!;
    private string _logs = "";
    private CancellationToken _cancellation;

    /// <summary>Starts a worker. The arguments of a <see cref="Worker"/> are added.</summary>
    public string[] WorkerCommand { get; init; } = Worker.Command;

    public int WorkerCount { get; init; } = 2;

    /// <summary>Fewer orders, and both databases on one server.</summary>
    public bool IsSmall { get; init; }

    private int OrdersPerKill => IsSmall ? 75 : 150;

    public async Task<Tally> RunAsync(IEnumerable<Victim> victims, CancellationToken cancellation = default)
    {
        await using ShopDatabase orders = _orders = await ShopDatabase.StartNewAsync(product);
        await using ShopDatabase stock = _stock =
            await (IsSmall ? orders.AddAsync("stock") : ShopDatabase.StartNewAsync(product));
        await broker.CreateQueuesAsync();
        await using IAsyncDisposable listener = await broker.ListenAsync(ReceiveAsync);
        (_logs, _cancellation) = (Directory.CreateTempSubdirectory("ccr-workers-").FullName, cancellation);
        try
        {
            await StartWorkersAsync();
            foreach (Victim victim in victims)
            {
                await SendUntilBusyAsync();
                await KillAsync(victim);
            }

            await SendUntilBusyAsync();
            return await FinishAsync();
        }
        finally
        {
            _workers.ForEach(worker => worker.Process.Dispose());
            Directory.Delete(_logs, recursive: true);
        }
    }

    private async Task KillAsync(Victim victim)
    {
        if (victim == Victim.Worker)
        {
            using (ServiceProcess oldest = _workers[0].Process)
            {
                _workers.RemoveAt(0);
                oldest.Kill();
                await oldest.Exited;
            }

            int? prepared =
                await _orders.TryCountPreparedAsync() + (IsSmall ? 0 : await _stock.TryCountPreparedAsync());
            say($"Killed a worker. {prepared} branches are prepared. Starting another one.");
            await StartWorkersAsync();
        }
        else if (victim == Victim.Broker)
        {
            await broker.KillAsync();
            say($"Killed {broker.Name}. Starting it again.");
            await broker.StartAsync();
        }
        else
        {
            ShopDatabase server = victim == Victim.OrdersServer ? _orders : _stock;
            await server.KillAsync();
            say($"Killed the database server of {(server == _orders ? "orders" : "stock")}. Starting it again.");
            await server.StartAsync();
        }
    }

    private async Task StartWorkersAsync()
    {
        Worker settings = new(product, _orders.ConnectionString, _stock.ConnectionString, broker.Address);
        while (_workers.Count < WorkerCount)
        {
            string log = Path.Combine(_logs, Path.GetRandomFileName());
            _workers.Add((ServiceProcess.Start([.. WorkerCommand, .. settings.ToArguments()], null, log), log));
        }

        await UntilAsync("the workers start", () => Task.FromResult(
            _workers.TrueForAll(one => File.ReadAllText(one.Log).Contains(Worker.Ready, StringComparison.Ordinal))));
    }

    /// <summary>Every tenth order is sent twice. Returns while the workers are in the middle of these orders.</summary>
    private async Task SendUntilBusyAsync()
    {
        int before = _sent.Count;
        _sent.AddRange(Enumerable.Range(before + 1, OrdersPerKill).Select(id => new Order(id)));
        OutboxMessage[] messages =
        [
            .. from order in _sent.Skip(before)
               from copy in Enumerable.Range(0, order.Id % 10 == 0 ? 2 : 1)
               select new OutboxMessage(Queues.Orders, JsonSerializer.SerializeToUtf8Bytes(new { id = order.Id }))
               {
                   Id = new Guid(order.Id, 0, 0, new byte[8]).ToString(),
                   Headers = new Dictionary<string, string> { ["content-type"] = "application/json" },
               },
        ];
        await UntilAsync($"{broker.Name} takes the orders", () => broker.SendAsync(messages, _cancellation));
        await UntilAsync("the workers handle orders", async () =>
            (await _stock.TryQueryAsync($"SELECT id FROM sales WHERE id > {before}"))?.Count >= HandledBeforeKill);
        say($"{_sent.Count} orders were sent, and {_replies.Count} replies have arrived.");
    }

    /// <summary>This consumer knows nothing of Ccr. It looks for the rows that a reply tells of.</summary>
    private async Task ReceiveAsync(string messageId, Reply reply)
    {
        string query = $"SELECT id FROM sales WHERE id = {reply.Id}";
        List<int>?[] found = await Task.WhenAll(_stock.TryQueryAsync(query), _orders.TryQueryAsync(query));
        _replies.Enqueue((reply.Id, messageId, found.Any(rows => rows is [])));
    }

    private async Task<Tally> FinishAsync()
    {
        HashSet<int> accepted = [.. _sent.Where(order => !order.IsDeclined).Select(order => order.Id)];
        await UntilAsync("all orders are handled", async () =>
            accepted.IsSubsetOf(await _stock.TryQueryAsync("SELECT id FROM sales") ?? []));
        await UntilAsync(
            "all replies arrive", () => Task.FromResult(accepted.IsSubsetOf(_replies.Select(reply => reply.Order))));
        await UntilAsync("the queues are empty, and nothing is prepared", async () =>
            await broker.CountAsync(Queues.Orders) + await broker.CountAsync(Queues.Replies) == 0
            && await _orders.TryCountPreparedAsync() + await _stock.TryCountPreparedAsync() == 0);

        HashSet<int> wrong = [];
        foreach (ShopDatabase database in (ShopDatabase[])[_orders, _stock])
        {
            List<int>? rows = null;
            await UntilAsync(
                "the rows are read",
                async () => (rows = await database.TryQueryAsync("SELECT id FROM sales")) is not null);
            ILookup<int, int> copies = rows!.ToLookup(id => id);
            wrong.UnionWith(_sent.Where(order => copies[order.Id].Count() != (order.IsDeclined ? 0 : 1))
                .Select(order => order.Id));
        }

        (int Order, string MessageId, bool IsEarly)[] replies = [.. _replies];
        int replied = replies.Select(reply => reply.Order).Intersect(accepted).Count();
        int distinct = replies.DistinctBy(reply => (reply.Order, reply.MessageId)).Count();
        return new Tally(
            accepted.Count, _sent.Count - accepted.Count, wrong.Count, replied, replies.Length - distinct,
            distinct - replied, replies.Count(reply => reply.IsEarly));
    }

    private Task UntilAsync(string what, Func<Task<bool>> condition)
    {
        return Until.TrueAsync(IsMetAsync, () => $"{what}.\n{WorkersSay()}", Limit, _cancellation);

        async Task<bool> IsMetAsync()
        {
            if (_workers.Exists(worker => worker.Process.HasExited))
            {
                throw new InvalidOperationException($"A worker has ended by itself.\n{WorkersSay()}");
            }

            bool isMet = await condition();
            await (isMet ? Task.CompletedTask : Task.Delay(Poll, _cancellation));
            return isMet;
        }

        string WorkersSay() => string.Join('\n', _workers.SelectMany(one => File.ReadLines(one.Log).TakeLast(40)));
    }
}
