using System.Data;
using System.Data.Common;
using System.Text;
using Ccr.Messaging;
using Dapper;
using Microsoft.Extensions.Options;

namespace Ccr.Demo.Payments;

/// <summary>A replica of the shop. An order changes two databases, charges its customer, and sends a receipt.</summary>
internal static class Shop
{
    /// <summary>Few products, so that orders conflict after their charges, and are retried.</summary>
    public const int Products = 6;

    /// <summary>The shop waits this long for the provider. A later charge has no order.</summary>
    public static readonly TimeSpan ProviderTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Precedes the replica's address in its output.</summary>
    public const string Ready = "The shop listens at ";

    private static readonly CcrRunOptions Repeatable = new() { IsolationLevel = IsolationLevel.RepeatableRead };

    /// <summary>Serves until the process that started this one has ended.</summary>
    public static async Task RunAsync(string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(settings);
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddHttpClient(
            Options.DefaultName,
            http => (http.BaseAddress, http.Timeout) = (new Uri(builder.Configuration["Provider"]!), ProviderTimeout));
        builder.Services.AddCcr(ccr => ccr.UseName("shop").AddPostgreSql("orders").AddPostgreSql("stock")
            .AddOutbox("orders").AddHandler<Refunds>("refunds").AddHandler<Receipts>("receipts"));

        await using WebApplication app = builder.Build();
        app.MapPost("/orders/{id:int}", (int id, CcrRuntime ccr, HttpClient provider) =>
            ccr.RunAsync(cancel => OrderAsync(ccr, provider, id, cancel), Repeatable));
        await app.StartAsync();
        Console.WriteLine($"{Ready}{app.Urls.Single()}");
        await Console.OpenStandardInput().CopyToAsync(Stream.Null);
    }

    private static async Task OrderAsync(CcrRuntime ccr, HttpClient provider, int id, CancellationToken cancel)
    {
        var order = new { id, product = id % Products };
        DbConnection stock = await ccr.OpenAsync("stock", cancel);
        int cents = await stock.QuerySingleAsync<int>("SELECT cents FROM products WHERE id = @product", order);

        // The refund is stored before the charge leaves. It is delivered unless this attempt commits.
        string payment = await ccr.Outbox.CallWithCompensationAsync("refunds", default, async (key, stop) =>
        {
            using HttpResponseMessage answer = await provider.PutAsJsonAsync($"charges/{key}", new { id, cents }, stop);
            answer.EnsureSuccessStatusCode();
            return key;
        }, cancel);

        await stock.ExecuteAsync("UPDATE products SET sold = sold + 1 WHERE id = @product", order);
        DbConnection orders = await ccr.OpenAsync("orders", cancel);
        await orders.ExecuteAsync("INSERT INTO orders VALUES (@id, @payment)", new { id, payment });
        await ccr.Outbox.SendAsync("receipts", Encoding.UTF8.GetBytes(payment), key: null, cancel);
        if (id % 10 == 0)
        {
            throw new InvalidOperationException("Every tenth order fails after its charge.");
        }
    }

    private sealed class Refunds(HttpClient provider) : IMessageHandler
    {
        public async Task HandleAsync(OutboxMessage message, CancellationToken cancellationToken)
        {
            using HttpResponseMessage answer = await provider.PutAsync(
                new Uri($"refunds/{message.Id}", UriKind.Relative), content: null, cancellationToken);
            answer.EnsureSuccessStatusCode();
        }
    }

    /// <summary>Its table has no key, so that a second receipt would show.</summary>
    private sealed class Receipts(CcrRuntime ccr) : IMessageHandler
    {
        public async Task HandleAsync(OutboxMessage message, CancellationToken cancellationToken)
        {
            DbConnection orders = await ccr.OpenAsync("orders", cancellationToken);
            await orders.ExecuteAsync(
                "INSERT INTO receipts VALUES (@payment)", new { payment = Encoding.UTF8.GetString(message.Body.Span) });
        }
    }
}
