using System.Text.Json;
using Ccr.Messaging;
using Dapper;
using Microsoft.Extensions.Logging;

namespace Ccr.Demo.Messages;

/// <summary>A replica that takes orders from RabbitMQ, writes two databases, and sends a reply.</summary>
/// <param name="Product">The kind of both databases.</param>
/// <param name="Orders">The connection string of the database that also has the inbox and the outbox.</param>
/// <param name="Stock">That of the other database.</param>
/// <param name="Broker">RabbitMQ's address.</param>
public sealed record Worker(Product Product, string Orders, string Stock, Uri Broker)
{
    public const string Ready = "The worker is ready.";

    public static string[] Command => ["dotnet", typeof(Worker).Assembly.Location, "worker"];

    public static Worker Parse(string[] arguments) =>
        new(Enum.Parse<Product>(arguments[0]), arguments[1], arguments[2], new Uri(arguments[3]));

    /// <summary>Writes an order to both databases, in the current transaction.</summary>
    public static async Task WriteAsync(CcrRuntime ccr, int id)
    {
        await (await ccr.OpenAsync("orders")).ExecuteAsync("INSERT INTO sales VALUES (@id)", new { id });
        await (await ccr.OpenAsync("stock")).ExecuteAsync("INSERT INTO sales VALUES (@id)", new { id });
    }

    /// <summary>Returns when the process that started this one has ended.</summary>
    public static async Task ServeAsync()
    {
        Console.WriteLine(Ready);
        await Console.OpenStandardInput().CopyToAsync(Stream.Null);
    }

    public string[] ToArguments() => [$"{Product}", Orders, Stock, $"{Broker}"];

    public CcrBuilder AddDatabases(CcrBuilder ccr) => Product switch
    {
        Product.PostgreSql => ccr.UseName("shop").AddPostgreSql("orders", Orders).AddPostgreSql("stock", Stock),
        Product.MariaDb => ccr.UseName("shop").AddMariaDb("orders", Orders).AddMariaDb("stock", Stock),
        _ => ccr.UseName("shop").AddMySql("orders", Orders).AddMySql("stock", Stock),
    };

    public async Task RunAsync()
    {
        using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddSimpleConsole());
        await using RabbitMqSender sender = new(Broker);
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            builder => AddDatabases(builder).AddInbox("orders").AddOutbox("orders", sender).UseLoggerFactory(loggers));
        await ConsumeAsync(ccr, reply => ccr.Outbox.SendAsync(
            Queues.Replies, JsonSerializer.SerializeToUtf8Bytes(reply), key: $"customer-{reply.Id % 40}").AsTask());
    }

    /// <summary>Handles orders until the process should end.</summary>
    public async Task ConsumeAsync(CcrRuntime ccr, Func<Reply, Task> send)
    {
        RabbitMqConsumerOptions options =
            new(Broker, Queues.Orders) { Name = "shop", Concurrency = 4, AttemptsMax = 1 };
        await using RabbitMqConsumer consumer = new(ccr, options, async (message, _) =>
        {
            Order order = JsonSerializer.Deserialize<Order>(message.Body.Span, JsonSerializerOptions.Web)!;
            await WriteAsync(ccr, order.Id);
            await send(new Reply(order.Id));
            order.ThrowIfDeclined(); // rolls back, and moves the order to the error queue
        });
        await consumer.StartAsync(CancellationToken.None);
        await ServeAsync();
    }
}
