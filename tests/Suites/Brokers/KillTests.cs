using Ccr.Brokers.Tests.JetStream;
using Ccr.Brokers.Tests.Support;
using Ccr.Demo.Messages;

namespace Ccr.Brokers.Tests;

/// <summary>Orders arrive by a broker, change two databases and send a reply, while processes are killed.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class KillTests(SharedBroker shared, ITestOutputHelper output)
{
    [Theory]
    [InlineData(Product.PostgreSql, Victim.Broker)]
    [InlineData(Product.MySql, Victim.OrdersServer)]
    [InlineData(Product.MariaDb, Victim.OrdersServer)]
    public async Task Each_order_takes_effect_once_and_its_reply_follows_its_data(Product product, Victim server)
    {
        Campaign campaign = new(await RabbitMqAsync(), product, output.WriteLine) { IsSmall = true };

        Tally tally = await campaign.RunAsync([Victim.Worker, server]);

        Assert.True(tally.Holds, $"{tally}");
    }

    [Fact]
    [Needs(NatsBroker.Program)]
    public async Task With_NATS_each_order_takes_effect_once_and_its_reply_follows_its_data()
    {
        await using NatsBroker server = await NatsBroker.StartNewAsync();
        Campaign campaign = new(new NatsCampaignBroker(server), Product.PostgreSql, output.WriteLine)
        {
            WorkerCommand = [.. SalesShop.WorkerCommand, "nats"],
            IsSmall = true,
        };

        Tally tally =
            await campaign.RunAsync([Victim.Worker, Victim.Broker, Victim.OrdersServer, Victim.Broker, Victim.Worker]);

        Assert.True(tally.Holds, $"{tally}");
    }

    [Fact]
    public async Task The_demonstration_ends_with_its_checks_passed()
    {
        Prerequisites.Require(RabbitMqBroker.Program);
        ProcessResult demo = await new TestCommand(Worker.Command[..^1]) { Pipes = Pipes.Output }.RunAsync(null);

        output.WriteLine(demo.Output);
        Assert.Equal(0, demo.ExitCode);
        Assert.Contains("Each order took effect once", demo.Output, StringComparison.Ordinal);
    }

    /// <summary>A library's own recovery does not wait for the second database, so a reply may be early.</summary>
    [Theory]
    [InlineData("cap")]
    [InlineData("wolverine")]
    public async Task With_a_library_each_order_takes_effect_once_and_its_reply_arrives(string library)
    {
        Campaign campaign = new(await RabbitMqAsync(), Product.PostgreSql, output.WriteLine)
        {
            WorkerCommand = [.. SalesShop.WorkerCommand, library],
            WorkerCount = 1,
            IsSmall = true,
        };

        Tally tally = await campaign.RunAsync([Victim.Worker]);

        Assert.True((tally with { Early = 0 }).Holds, $"{tally}");
    }

    private async Task<RabbitMqCampaignBroker> RabbitMqAsync() => new(await shared.GetAsync());
}
