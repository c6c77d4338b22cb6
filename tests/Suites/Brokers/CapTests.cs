using System.Text.Json;
using System.Transactions;
using DotNetCore.CAP;
using DotNetCore.CAP.Messages;
using DotNetCore.CAP.Transport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Brokers.Tests;

/// <summary>CAP with UseCcrTransactions, its PostgreSQL storage, and a transport that records what it gets.</summary>
public sealed class CapTests(CapShop shop) : IClassFixture<CapShop>
{
    private ICapPublisher Publisher => shop.Application.Services.GetRequiredService<ICapPublisher>();

    [Theory]
    [InlineData("async")]
    [InlineData("sync")]
    [InlineData("delayed")]
    [InlineData("own transaction")]
    public async Task A_message_is_stored_in_the_scope_and_sent_only_after_its_commit(string how)
    {
        int undone = shop.NextId(), failed = shop.NextId(), kept = shop.NextId();

        await OrderAsync(undone, completes: false);
        await Assert.ThrowsAsync<TransactionAbortedException>(() => OrderAsync(failed, completes: true));
        await OrderAsync(kept, completes: true);

        await shop.UntilArrivedAsync(kept, 1); // CAP sends in order
        Assert.Equal(["sold 1 1"], shop.Arrived(kept));
        Assert.Empty(shop.Arrived(undone).Concat(shop.Arrived(failed)));
        Assert.Equal("0 0 1", $"{await StoredAsync(undone)} {await StoredAsync(failed)} {await StoredAsync(kept)}");

        async Task OrderAsync(int id, bool completes)
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            await PublishAsync(how, id);
            await shop.SellAsync("orders", id);
            await shop.SellAsync("stock", id, commitFails: id == failed);
            Assert.Equal("0", await StoredAsync(id));
            if (completes)
            {
                scope.Complete();
            }
        }
    }

    [Fact]
    public async Task A_rollback_to_a_savepoint_undoes_its_messages()
    {
        (int[] kept, int undone) = await shop.PublishInSavepointsAsync(id => PublishAsync("async", id));

        await Task.WhenAll(kept.Select(id => shop.UntilArrivedAsync(id, 1)));
        Assert.Empty(shop.Arrived(undone));
    }

    [Fact]
    public async Task Outside_a_transaction_a_message_is_sent_at_once()
    {
        int id = shop.NextId();

        await PublishAsync("async", id);

        await shop.UntilArrivedAsync(id, 1);
        Assert.Equal("1", await StoredAsync(id));
    }

    private async Task PublishAsync(string how, int id)
    {
        switch (how)
        {
            case "async":
                await Publisher.PublishAsync($"sold.{id}", id);
                break;
            case "sync":
                await Task.Run(() => Publisher.Publish($"sold.{id}", id));
                break;
            case "delayed":
                await Publisher.PublishDelayAsync(TimeSpan.FromMilliseconds(1), $"sold.{id}", id);
                break;
            default:
                using (ICapTransaction own = (await shop.Ccr.OpenAsync("orders")).BeginTransaction(Publisher))
                {
                    await Publisher.PublishAsync($"sold.{id}", id);
                    await own.CommitAsync();
                }

                break;
        }
    }

    private Task<string> StoredAsync(int id) =>
        shop.Server.ScalarAsync($"SELECT count(*) FROM cap.published WHERE \"Name\" = 'sold.{id}'", "orders");
}

public sealed class CapShop : Shop, ITransport, IConsumerClientFactory
{
    public BrokerAddress BrokerAddress => new("recorder", "none");

    public async Task<OperateResult> SendAsync(TransportMessage message)
    {
        await ArriveAsync(JsonSerializer.Deserialize<int>(message.Body.Span), "sold");
        return OperateResult.Success;
    }

    public Task<IConsumerClient> CreateAsync(string groupName, byte groupConcurrent) =>
        throw new NotSupportedException("There is no subscriber.");

    protected override void Configure(HostApplicationBuilder builder) => builder.Services
        .AddSingleton(new CapMessageQueueMakerService("recorder"))
        .AddSingleton<ITransport>(this).AddSingleton<IConsumerClientFactory>(this)
        .AddCap(cap => cap.UsePostgreSql(Orders).UseCcrTransactions("orders"));

    /// <summary>CAP creates its tables and starts its dispatcher in the background.</summary>
    protected override async Task StartAsync()
    {
        await base.StartAsync();
        await UntilAsync(() => Task.FromResult(Seen.Lines("CAP started").Length > 0));
    }
}
