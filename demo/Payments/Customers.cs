using System.Collections.Concurrent;

namespace Ccr.Demo.Payments;

/// <summary>Customers who place orders at any running replica. They send no order twice.</summary>
internal sealed class Customers : IAsyncDisposable
{
    private const int Count = 8;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Task _shopping;
    private volatile bool _isOver;
    private int _placed;

    public Customers(Replica[] replicas) =>
        _shopping = Task.WhenAll(Enumerable.Range(0, Count).Select(_ => ShopAsync(replicas)));

    public int Placed => Volatile.Read(ref _placed);

    public ConcurrentQueue<int> Confirmed { get; } = [];

    /// <summary>Waits for the responses to the last orders.</summary>
    public Task StopAsync()
    {
        _isOver = true;
        return _shopping;
    }

    public async ValueTask DisposeAsync()
    {
        Task stopped = StopAsync();
        _http.CancelPendingRequests();
        await stopped;
        _http.Dispose();
    }

    private async Task ShopAsync(Replica[] replicas)
    {
        for (; !_isOver; await Task.Delay(Pause))
        {
            if (replicas.Select(one => one.Address).OfType<Uri>().Shuffle().FirstOrDefault() is { } shop)
            {
                await OrderAsync(shop, Interlocked.Increment(ref _placed));
            }
        }
    }

    private async Task OrderAsync(Uri shop, int id)
    {
        try
        {
            using HttpResponseMessage answer = await _http.PostAsync(new Uri(shop, $"orders/{id}"), content: null);
            answer.EnsureSuccessStatusCode();
            Confirmed.Enqueue(id);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            // The order has failed, or its outcome is unknown. The tally checks both.
        }
    }
}
