using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Ccr.Kubernetes;

/// <summary>Clients that order through the Service, and keep a ledger of the responses. They never retry.</summary>
public sealed class Customers : IDisposable
{
    private const int Clients = 4;

    private readonly ShopCluster _cluster;
    private readonly HttpClient _http;
    private readonly ConcurrentQueue<(string Id, HttpStatusCode? Status, string Text)> _ledger = [];
    private readonly Task _ordering;
    private volatile bool _isStopping;

    private Customers(ShopCluster cluster, string service)
    {
        (_cluster, _http) = (cluster, cluster.NewHttpClient());
        (_http.BaseAddress, _http.Timeout) = (new Uri($"http://{service}/"), TimeSpan.FromSeconds(40));
        _ordering = Task.WhenAll(Enumerable.Range(0, Clients).Select(client => Task.Run(() => OrderAsync(client))));
    }

    public string[] Failures => [.. _ledger.Where(one => one.Status != HttpStatusCode.OK).Select(one => one.Text)];

    public string Summary => $"{_ledger.Count - Failures.Length} committed, {Failures.Length} failed"
        + string.Concat(Failures.CountBy(text => text[..Math.Min(text.Length, 150)]).Take(8)
            .Select(same => $"\n  {same.Value} x {same.Key}"));

    public static async Task<Customers> StartAsync(ShopCluster cluster) =>
        new(cluster, await cluster.RunAsync("kubectl get service shop -o jsonpath={.spec.clusterIP}"));

    /// <summary>HttpClient resends a request without content if its connection closes before the response.</summary>
    public static async Task<HttpResponseMessage> PostOnceAsync(HttpClient http, string path)
    {
        using ByteArrayContent empty = new([]);
        return await http.PostAsync(new Uri(path, UriKind.Relative), empty);
    }

    /// <summary>Waits for so many further orders in a row that succeed.</summary>
    public async Task AreServedAsync(int count = 30)
    {
        int before = _ledger.Count;
        Exception? late = await Record.ExceptionAsync(() => Until.TrueAsync(
            () => _ledger.Skip(before).Reverse().TakeWhile(one => one.Status == HttpStatusCode.OK).Count() >= count,
            "the orders succeed", 90_000));
        Assert.True(late is null, late is null ? "" : $"{Summary}\n{await _cluster.DescribeAsync()}");
    }

    /// <summary>Sends one order for each of so many customers, all at once.</summary>
    public Task BurstAsync(int count) => Task.WhenAll(Enumerable.Range(0, count).Select(OrderOnceAsync));

    public Task StopAsync()
    {
        _isStopping = true;
        return _ordering;
    }

    /// <summary>Stops. No order is split, no response was wrong, and nothing stays prepared.</summary>
    public async Task AssertWholeAsync()
    {
        await StopAsync();
        await Until.TrueAsync(
            async () => await _cluster.QueryAsync("orders", "SELECT gid FROM pg_prepared_xacts") is []
                && await _cluster.QueryAsync("stock", "SELECT gid FROM pg_prepared_xacts") is []
                && await _cluster.QueryAsync("orders", "SELECT 1 FROM ccr.outbox LIMIT 1") is [],
            "nothing is prepared, and all messages are sent", 120_000);
        string[] orders = await OwnAsync("orders", "entries"), receipts = await OwnAsync("accounts", "receipts");
        Assert.Equal(orders, await OwnAsync("stock", "entries"));
        Assert.Equal(orders, await OwnAsync("accounts", "entries"));
        Assert.Equal(orders, receipts);
        Assert.DoesNotContain(_ledger, one => one.Status == HttpStatusCode.OK && !orders.Contains(one.Id));
        Assert.DoesNotContain(_ledger, one => one.Status == HttpStatusCode.Conflict && orders.Contains(one.Id));
    }

    public void Dispose()
    {
        _isStopping = true;
        _http.Dispose();
    }

    private async Task<string[]> OwnAsync(string database, string table) =>
        [.. (await _cluster.QueryAsync(database, $"SELECT id FROM {table} ORDER BY id"))
            .Intersect(_ledger.Select(one => one.Id))];

    private async Task OrderAsync(int client)
    {
        for (int customer = client; !_isStopping; customer = (customer + Clients) % 1_000)
        {
            await OrderOnceAsync(customer);
            await Task.Delay(TimeSpan.FromMilliseconds(200));
        }
    }

    private async Task OrderOnceAsync(int customer)
    {
        string id = $"{Guid.NewGuid()}";
        try
        {
            using HttpResponseMessage response = await PostOnceAsync(_http, $"orders/{id}/{customer}");
            _ledger.Enqueue((id, response.StatusCode, await response.Content.ReadAsStringAsync()));
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            _ledger.Enqueue((id, null, e.GetBaseException().Message));
        }
    }
}
