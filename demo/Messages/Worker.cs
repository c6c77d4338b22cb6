using System.Text.Json;
using Ccr.Messaging;
using Dapper;
using Microsoft.Extensions.Logging;

namespace Ccr.Demo.Messages;

/// <summary>A replica that takes orders from RabbitMQ, writes two databases, and sends a reply.</summary>
/// <param name="Product">The kind of both databases.</param>
/// <param name="Orders">The connection string of the database that also has the inbox and the outbox.</param>
/// <param name="Stock">That of the other database.</param>
/// <param name="Broker">The broker's address.</param>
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

    /// <summary>Handles one order, in the consumer's transaction.</summary>
    public static async Task HandleAsync(CcrRuntime ccr, ReadOnlyMemory<byte> body, Func<Reply, Task> send)
    {
        Order order = JsonSerializer.Deserialize<Order>(body.Span, JsonSerializerOptions.Web)!;
        await WriteAsync(ccr, order.Id);
        await send(new Reply(order.Id));
        order.ThrowIfDeclined(); // rolls back, and moves the order to the error queue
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
        await using RabbitMqSender sender = new(Broker);
        await RunAsync(sender, ConsumeAsync);
    }

    /// <summary>Runs Ccr with an inbox and an outbox, while a consumer handles orders.</summary>
    public async Task RunAsync(IMessageSender sender, Func<CcrRuntime, Func<Reply, Task>, Task> consume)
    {
        using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddSimpleConsole());
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            builder => AddDatabases(builder).AddInbox("orders").AddOutbox("orders", sender).UseLoggerFactory(loggers));
        await consume(ccr, reply => ccr.Outbox.SendAsync(
            Queues.Replies, JsonSerializer.SerializeToUtf8Bytes(reply), key: $"customer-{reply.Id % 40}").AsTask());
    }

    /// <summary>Handles orders until the process should end.</summary>
    public async Task ConsumeAsync(CcrRuntime ccr, Func<Reply, Task> send)
    {
        RabbitMqConsumerOptions options =
            new(Broker, Queues.Orders) { Name = "shop", Concurrency = 4, AttemptsMax = 1 };
        await using RabbitMqConsumer consumer = new(ccr, options, (message, _) => HandleAsync(ccr, message.Body, send));
        await consumer.StartAsync(CancellationToken.None);
        await ServeAsync();
    }
}
