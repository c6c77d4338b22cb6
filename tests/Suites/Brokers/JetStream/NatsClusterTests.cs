using Ccr.Brokers.Tests.Support;
using Ccr.Demo;
using Ccr.LibraryWorker.Brokers;
using Ccr.Messaging;
using Ccr.Nats;
using NATS.Client.Core;
using NATS.Client.JetStream;

namespace Ccr.Brokers.Tests.JetStream;

/// <summary>Three servers, with a stream of three replicas.</summary>
[Collection(nameof(SharedNats))]
[Trait("Category", "Long")]
[Needs(NatsBroker.Program)]
public sealed class NatsClusterTests : SalesShop
{
    [Fact]
    public async Task The_death_of_the_leader_loses_no_message_and_no_parked_one()
    {
        int[] ports = [KeptPort.Take(), KeptPort.Take(), KeptPort.Take()];
        await using NatsBroker first = await StartAsync(0), second = await StartAsync(1), third = await StartAsync(2);
        NatsBroker[] servers = [first, second, third];
        NatsQueue queue = new(first.Address, "orders") { Replicas = 3, AckWait = SharedNats.AckWait };
        await UntilAsync(async () => await Record.ExceptionAsync(() => queue.ProvideAsync()) is null); // the election
        NatsOpts settings = new() { Url = string.Join(',', servers.Select(one => one.Address)) };
        NatsConsumerOptions options = new(settings, "orders", NatsQueue.Consumer) { AttemptsMax = 1 };
        await using NatsSender sender = new(settings);
        await using NatsConsumer consumer = new(Ccr, options, (message, _) =>
            message.Id == "0" && Seen.Values(Parked, "MessageId") is [] ? throw new FormatException()
            : SellAsync(message.Id));
        await consumer.StartAsync(default);
        await SendAsync(["0", .. Ids(50)]);
        await UntilAsync(async () => await SoldAsync() != "");
        INatsJSConsumer shop = await queue.UseAsync(nats => nats.GetConsumerAsync("orders", NatsQueue.Consumer));
        INatsJSStream errors = await queue.UseAsync(nats => nats.GetStreamAsync(queue.ErrorQueue));

        await servers[shop.Info.Cluster!.Leader![^1] - '0'].KillAsync();
        await SendAsync(Ids(100)[50..]);

        await UntilSoldAsync(100);
        await UntilAsync(
            async () => await Record.ExceptionAsync(() => NatsConsumer.RequeueParkedAsync(options)) is null);
        await UntilSoldAsync(101);
        Assert.Equal((3, $"{string.Join(' ', Ids(100))} 0"), (errors.Info.Config.NumReplicas, await SoldAsync()));

        Task<NatsBroker> StartAsync(int number) => NatsBroker.StartNewAsync(
            $"server_name: server{number}",
            $"cluster {{ name: shop, listen: 127.0.0.1:{ports[number]}",
            $"routes: [{string.Join(',', ports.Select(port => $"'nats://127.0.0.1:{port}'"))}] }}");

        // As the outbox does for the messages of one key.
        async Task SendAsync(string[] ids)
        {
            foreach (string id in ids)
            {
                await UntilAsync(() => IsSentAsync(sender, new("orders", default) { Id = id }));
            }
        }
    }

    private static async Task<bool> IsSentAsync(NatsSender sender, OutboxMessage message)
    {
        try
        {
            IReadOnlyList<RejectedMessage> rejected = await sender.SendAsync([message], default);
            Assert.All(rejected, one => Assert.True(one.TryLater, one.Reason));
            return rejected is [];
        }
        catch (IOException)
        {
            return false;
        }
    }
}
