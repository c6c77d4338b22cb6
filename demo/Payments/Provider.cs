using System.Collections.Concurrent;

namespace Ccr.Demo.Payments;

/// <summary>What has happened to a key at the provider.</summary>
public enum Payment
{
    /// <summary>The customer has paid.</summary>
    Charged,

    /// <summary>The customer has paid, and has got the money back.</summary>
    Refunded,

    /// <summary>The refund has come first. No charge has come yet.</summary>
    Cancelled,

    /// <summary>The refund has come first, and the charge was rejected.</summary>
    Rejected,
}

/// <summary>
/// A mock payment provider on the loopback interface. It accepts repeats. It also accepts a refund before its charge,
/// which it then rejects. It delays some charges, and carries them out although their caller has gone.
/// </summary>
internal sealed class Provider : IAsyncDisposable
{
    private const int DelayedOneIn = 25;

    private static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<string, Payment> _payments = [];
    private readonly WebApplication _app;
    private int _charges, _running;

    public Provider()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        _app = builder.Build();
        _app.MapPut("/charges/{key}", ChargeAsync);
        _app.MapPut("/refunds/{key}", Refund);
    }

    public string Address => _app.Urls.Single();

    /// <summary>The number of charges that have arrived, and are not answered yet.</summary>
    public int Running => Volatile.Read(ref _running);

    public IReadOnlyDictionary<string, Payment> Payments => _payments;

    public Task StartAsync() => _app.StartAsync();

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private async Task<IResult> ChargeAsync(string key)
    {
        Interlocked.Increment(ref _running);
        bool isDelayed = Interlocked.Increment(ref _charges) % DelayedOneIn == 0;
        await Task.Delay(isDelayed ? Shop.ProviderTimeout * 4 * Random.Shared.NextDouble() : UsualDelay);
        Payment now = _payments.AddOrUpdate(
            key, Payment.Charged, (_, old) => old == Payment.Cancelled ? Payment.Rejected : old);
        Interlocked.Decrement(ref _running);
        return now == Payment.Charged ? Results.Ok() : Results.Conflict();
    }

    private void Refund(string key) =>
        _payments.AddOrUpdate(key, Payment.Cancelled, (_, old) => old == Payment.Charged ? Payment.Refunded : old);
}
