using Ccr.Ccrctl;
using Ccr.Client;
using Ccr.Messaging;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Runtime.Tests;

/// <summary>A consumer is in the report of its replica, of the other replicas, and of ccrctl.</summary>
[Trait("Category", "Long")]
public sealed class ConsumerReportTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    [Fact]
    public async Task Each_report_shows_a_consumer_and_a_parked_message_makes_no_replica_unready()
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime first = await StartShopAsync(Broker, orders), second = await StartShopAsync(Broker, orders);
        ConsumerStatus status = new("billing", "billing.error") { IsSubscribed = true, Parked = 2, Duplicates = 3 };
        first.Consumers.Add(new Fixed(status with { Hung = ["order-7"] }));
        second.Consumers.Add(new Fixed(status));
        second.Consumers.Add(new Fixed(new("mail", "mail.error") { WhyWaiting = "The broker is down." }));

        await ProblemAsync(second, ProblemKinds.HandlerHung, "order-7");
        await ProblemAsync(first, ProblemKinds.ConsumerWaiting, "The broker is down.");
        Assert.Equal(2, (await ProblemAsync(first, ProblemKinds.MessagesParked)).Count);
        Assert.Equal(3, await ReadingAsync(first, ReadingNames.ConsumerDuplicates));
        HealthReport checks = await LastReplica.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal((HealthStatus.Degraded, HealthStatus.Degraded), (checks.Entries["ccr"].Status, checks.Status));
        Assert.Equal(HealthStatus.Healthy, (await new CcrReadinessCheck(second).CheckHealthAsync(new())).Status);

        using StringWriter printed = new();
        int code = await CommandLine.RunAsync(
            ["check", "--store", orders.Text], new Terminal(printed, printed, TextReader.Null, interactive: false),
            CancellationToken.None);
        Output.WriteLine($"{printed}");
        Assert.Equal(1, code);
        Assert.Matches("consumer-waiting, handler-hung, messages-parked", $"{printed}");
        Assert.Matches(@"consumer of billing: subscribed\s+Parked: 2. Duplicates: 6.", $"{printed}");
        Assert.Matches(@"consumer of mail: waiting\s+Parked: unknown.", $"{printed}");
    }

    private sealed class Fixed(ConsumerStatus status) : IConsumerSource
    {
        public Task<ConsumerStatus> StatusAsync(CancellationToken cancellation) => Task.FromResult(status);
    }
}
