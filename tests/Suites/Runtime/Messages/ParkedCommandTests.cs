using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.Databases.Testing;
using RabbitMQ.Client;

namespace Ccr.Runtime.Tests;

/// <summary>ccrctl parked, with a real broker.</summary>
[Trait("Category", "Long")]
[Needs(RabbitMqBroker.Program)]
public sealed class ParkedCommandTests : IAsyncLifetime
{
    private RabbitMqBroker _broker = null!;

    public async ValueTask InitializeAsync() => _broker = await RabbitMqBroker.StartNewAsync();

    public async ValueTask DisposeAsync() => await _broker.DisposeAsync();

    [Fact]
    public async Task Counting_fetches_no_message_and_each_message_goes_back_to_its_queue()
    {
        Assert.Equal(ExitCodes.Refused, (await RunAsync("count", "orders", "--broker", "env:BROKER")).Code);
        await using IConnection link = await new ConnectionFactory { Uri = _broker.Address }.CreateConnectionAsync();
        await using IChannel channel = await link.CreateChannelAsync(new(true, true));
        Dictionary<string, object?> limited = new() { ["x-queue-type"] = "quorum", ["x-delivery-limit"] = 2 };
        foreach (string queue in (string[])["orders.error", "orders", "other"])
        {
            await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, limited);
            Dictionary<string, object?> headers = queue == "orders.error" ? [] : new() { ["ccr-queue"] = queue };
            BasicProperties properties = new() { Headers = headers };
            await channel.BasicPublishAsync("", "orders.error", true, properties, new byte[1]);
        }

        for (int call = 0; call < 5; call++)
        {
            Assert.Equal(
                (0, "orders.error has 3 messages."), await RunAsync("count", "orders", "--broker", "env:BROKER"));
        }

        (int code, string json) = await RunAsync(
            "requeue", "other", "--error-queue", "orders.error", "--broker", $"{_broker.Address}", "--json");

        Assert.Equal((0, 3), (code, (int)JsonNode.Parse(json)!["count"]!));
        Assert.Equal((1u, 2u), (await channel.MessageCountAsync("orders"), await channel.MessageCountAsync("other")));
        Assert.Equal((0, "Moved 0 messages back."), await RunAsync("requeue", "orders", "--broker", "env:BROKER"));
    }

    [Fact]
    public async Task No_error_has_the_password()
    {
        string wrong = $"amqp://guest:hunter2@127.0.0.1:{_broker.Address.Port}/";

        (int Code, string Text)[] results =
        [
            await RunAsync("count", "orders", "--broker", wrong), await RunAsync("count", "orders", wrong),
            await RunAsync("count", "orders", "--broker", $"x{wrong}"),
            await RunAsync("count", "orders", "--broker", "env:UNSET"),
        ];

        Assert.Equal([3, 2, 2, 2], results.Select(one => one.Code));
        Assert.All(results, one => Assert.DoesNotContain("hunter2", one.Text, StringComparison.Ordinal));
    }

    private async Task<(int Code, string Text)> RunAsync(params string[] arguments)
    {
        using StringWriter printed = new();
        Terminal pipe = new(printed, printed, TextReader.Null, interactive: false)
        {
            Variable = name => name == "BROKER" ? $"{_broker.Address}" : null,
        };
        return (await CommandLine.RunAsync(["parked", .. arguments], pipe, default), $"{printed}".Trim());
    }
}
