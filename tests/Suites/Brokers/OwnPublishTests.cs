using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Brokers.Tests;

/// <summary>A publish with RabbitMQ's own client counts as a request that a rollback cannot undo.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class OwnPublishTests(SharedBroker shared) : ConsumerShop(shared)
{
    [Fact]
    public async Task It_stops_retries_unless_it_is_suppressed()
    {
        CcrRefusedException error =
            await Assert.ThrowsAsync<CcrRefusedException>(() => RunTwiceAsync(() => PublishAsync("1")));
        await RunTwiceAsync(async () =>
        {
            using TransactionScope outside =
                new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
            await PublishAsync("2");
        });

        Assert.Contains("has published a message", error.Message);
        await UntilAsync(async () => (await LookAtAsync(Queue)).MessageCount == 3);
    }

    private Task RunTwiceAsync(Func<Task> work)
    {
        int attempts = 0;
        return Ccr.RunAsync(async _ =>
        {
            await work();
            if (++attempts == 1)
            {
                throw new CcrRefusedException(new Refusal(RefusalCode.Deadlock, "A conflict follows."));
            }
        });
    }
}
