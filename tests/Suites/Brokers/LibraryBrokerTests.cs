using Ccr.Brokers.Tests.Support;
using Ccr.Demo.Messages;
using DotNetCore.CAP;
using JasperFx.Resources;
using Microsoft.Extensions.DependencyInjection;
using RabbitMQ.Client;
using Wolverine;
using Wolverine.Runtime;

namespace Ccr.Brokers.Tests;

/// <summary>With their defaults, Wolverine and CAP keep a committed message until RabbitMQ has it.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class LibraryBrokerTests(SharedBroker shared)
{
    private const string Outgoing = "SELECT count(*) FROM wolverine.wolverine_outgoing_envelopes";

    [Fact]
    public async Task Wolverine_keeps_a_message_until_its_queue_exists()
    {
        RabbitMqBroker broker = await shared.GetAsync();
        await using WolverineRabbitShop shop = await StartWolverineAsync(broker);
        IMessageBus bus = shop.Application.MessageBus();

        await SendToMissingAsync("parcels", () => bus.PublishAsync(new Parcel(1)));
        await SendToMissingAsync("by-address", () => bus.EndpointFor(QueueAt("by-address")).SendAsync(new Parcel(2)));
        await shop.Application.SetupResources(); // it connects the transport again
        await using IConnection connection = await Queues.ConnectAsync(broker.Address);
        await (await connection.CreateChannelAsync()).QueueDeleteAsync("parcels");
        await SendToMissingAsync("parcels", () => bus.PublishAsync(new Parcel(3)));

        async Task SendToMissingAsync(string queue, Func<ValueTask> send)
        {
            int before = shop.Seen.Lines("NO_ROUTE").Length;
            await shop.Ccr.RunAsync(async _ => await send());
            await shop.UntilAsync(async () => shop.Seen.Lines("NO_ROUTE").Length > before
                || await shop.Server.ScalarAsync(Outgoing, "orders") == "0");
            Assert.Equal("1", await shop.Server.ScalarAsync(Outgoing, "orders"));

            await DeclareAsync(broker, queue);
            await shop.UntilAsync(async () => await shop.Server.ScalarAsync(Outgoing, "orders") == "0");
            Assert.True((await TakeAsync(broker, queue))?.BasicProperties.Persistent);
        }
    }

    [Fact]
    public async Task Wolverine_stores_the_messages_of_each_endpoint_that_has_not_chosen_memory()
    {
        await using WolverineRabbitShop shop = await StartWolverineAsync(await shared.GetAsync());
        IWolverineRuntime runtime = shop.Application.Services.GetRequiredService<IWolverineRuntime>();
        string[] expected =
        [
            "local://usual Durable", "local://first-used-later Durable", "local://chosen BufferedInMemory",
            "local://by-policy BufferedInMemory", "local://agents BufferedInMemory", "rabbitmq://queue/parcels Durable",
            "rabbitmq://queue/inline Durable", "rabbitmq://exchange/letters Durable", "rabbitmq://queue/both Durable",
            "rabbitmq://queue/chosen BufferedInMemory", "rabbitmq://queue/listened Inline",
            "rabbitmq://queue/wolverine.response.of-another-node Inline",
        ];

        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => shop.Ccr.RunAsync(
            async _ => await shop.Application.MessageBus().EndpointFor(QueueAt("listened")).SendAsync(new Parcel(1))));

        Assert.Contains("UseDurableInbox", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(
            expected,
            expected.Select(line => line.Split(' ')[0])
                .Select(uri => $"{uri} {runtime.Endpoints.GetOrBuildSendingAgent(new Uri(uri)).Endpoint.Mode}"));
        Assert.Equal(1, runtime.Endpoints.EndpointFor(QueueAt("both"))!.MaxDegreeOfParallelism);
    }

    [Fact]
    public async Task CAP_sends_a_message_again_that_the_broker_has_lost_or_rejected()
    {
        RabbitMqBroker broker = await shared.GetAsync();
        using TcpProxy network = new(broker.Address.Port);
        await using CapRabbitShop shop = new(network.Port);
        await shop.InitializeAsync();
        ICapPublisher cap = shop.Application.Services.GetRequiredService<ICapPublisher>();
        await using IConnection connection = await Queues.ConnectAsync(broker.Address);
        IChannel channel = await connection.CreateChannelAsync();

        Dictionary<string, string?> headers = new() { ["note"] = "ä" };
        await shop.Ccr.RunAsync(cancel => cap.PublishAsync("cap.heard", 1, headers, cancel));
        await shop.UntilArrivedAsync(1, 1);
        Assert.Equal(["ä 0 0"], shop.Arrived(1));

        await BindAsync("cap.full", new() { ["x-max-length"] = 0, ["x-overflow"] = "reject-publish" });
        await shop.Ccr.RunAsync(cancel => cap.PublishAsync("cap.full", 2, cancellationToken: cancel));
        await shop.UntilAsync(async () => await StatusAsync("cap.full") != "Scheduled");
        Assert.Equal("Failed", await StatusAsync("cap.full"));

        // The broker never gets the message, as when it crashes.
        await BindAsync("cap.lost", []);
        Task swallowed = network.SwallowAsync("cap.lost");
        await shop.Ccr.RunAsync(cancel => cap.PublishAsync("cap.lost", 3, cancellationToken: cancel));
        await swallowed;
        network.Shut();
        network.Open();
        await shop.UntilAsync(async () => await StatusAsync("cap.lost") == "Succeeded");
        Assert.True((await TakeAsync(broker, "cap.lost"))?.BasicProperties.Persistent);

        async Task BindAsync(string name, Dictionary<string, object?> arguments)
        {
            await channel.QueueDeclareAsync(name, durable: true, exclusive: false, autoDelete: false, arguments);
            await channel.QueueBindAsync(name, CapRabbitShop.Exchange, name);
        }

        Task<string> StatusAsync(string name) =>
            shop.Server.ScalarAsync($"SELECT \"StatusName\" FROM cap.published WHERE \"Name\" = '{name}'", "orders");
    }

    private static Uri QueueAt(string name) => new($"rabbitmq://queue/{name}");

    private static async Task<WolverineRabbitShop> StartWolverineAsync(RabbitMqBroker broker)
    {
        await DeclareAsync(broker, "both");
        await DeclareAsync(broker, "listened");
        await using IConnection connection = await Queues.ConnectAsync(broker.Address);
        await (await connection.CreateChannelAsync()).QueueDeleteAsync("parcels");
        WolverineRabbitShop shop = new(broker.Address);
        await shop.InitializeAsync();
        return shop;
    }

    /// <summary>A classic queue, as Wolverine would declare it.</summary>
    private static async Task DeclareAsync(RabbitMqBroker broker, string queue)
    {
        await using IConnection connection = await Queues.ConnectAsync(broker.Address);
        await (await connection.CreateChannelAsync())
            .QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false);
    }

    private static async Task<BasicGetResult?> TakeAsync(RabbitMqBroker broker, string queue)
    {
        await using IConnection connection = await Queues.ConnectAsync(broker.Address);
        return await (await connection.CreateChannelAsync()).BasicGetAsync(queue, autoAck: true);
    }
}
