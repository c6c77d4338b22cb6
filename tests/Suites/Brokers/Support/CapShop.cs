using System.Text.Json;
using System.Threading.Channels;
using DotNetCore.CAP;
using DotNetCore.CAP.Messages;
using DotNetCore.CAP.Transport;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Brokers.Tests;

/// <summary>CAP with a transport that records messages, and hands those named "ask" to its subscriber.</summary>
public sealed class CapShop : Shop, ITransport, IConsumerClientFactory
{
    private const string Group = "shop.v1";

    private readonly Channel<TransportMessage> _asked = Channel.CreateUnbounded<TransportMessage>();

    public bool UsesContext { get; init; }

    public BrokerAddress BrokerAddress => new("recorder", "none");

    public async Task<OperateResult> SendAsync(TransportMessage message)
    {
        if (message.GetName() == "ask")
        {
            message.Headers[Headers.Group] = Group;
            await _asked.Writer.WriteAsync(message);
        }
        else
        {
            await ArriveAsync(JsonSerializer.Deserialize<int>(message.Body.Span), message.GetName().Split('.')[0]);
        }

        return OperateResult.Success;
    }

    public Task<IConsumerClient> CreateAsync(string groupName, byte groupConcurrent) =>
        Task.FromResult<IConsumerClient>(new Client(this));

    protected override void Configure(IHostApplicationBuilder builder) => builder.Services
        .AddSingleton(new CapMessageQueueMakerService("recorder"))
        .AddSingleton<ITransport>(this).AddSingleton<IConsumerClientFactory>(this)
        .AddSingleton<ICapSubscribe>(_ => new Subscriber(this))
        .AddDbContext<OrdersContext>((provider, options) =>
            options.UseNpgsql().UseCcr(provider.GetRequiredService<CcrRuntime>().Database("orders")))
        .AddCap(cap => (UsesContext ? cap.UseEntityFramework<OrdersContext>() : cap.UsePostgreSql(Orders))
            .UseCcrTransactions("orders"));

    /// <summary>CAP creates its tables and starts its dispatcher in the background.</summary>
    protected override async Task StartAsync()
    {
        await base.StartAsync();
        await UntilAsync(() => Task.FromResult(Seen.Lines("CAP started").Length > 0));
    }

    /// <summary>Apart from the shop, because the host disposes of what a factory returns.</summary>
    private sealed class Subscriber(CapShop shop) : ICapSubscribe
    {
        [CapSubscribe("ask", Group = "shop")]
        public Task<int> AnswerAsync(int id) => shop.Ccr.RunAsync(async _ =>
        {
            await shop.SellAsync("orders", id);
            await shop.SellAsync("stock", id);
            return id;
        });
    }

    private sealed class Client(CapShop shop) : IConsumerClient
    {
        public BrokerAddress BrokerAddress => shop.BrokerAddress;

        public Func<TransportMessage, object?, Task>? OnMessageCallback { get; set; }

        public Action<LogMessageEventArgs>? OnLogCallback { get; set; }

        public async Task ListeningAsync(TimeSpan timeout, CancellationToken cancellationToken)
        {
            await foreach (TransportMessage message in shop._asked.Reader.ReadAllAsync(cancellationToken))
            {
                await OnMessageCallback!(message, null);
            }
        }

        public Task SubscribeAsync(IEnumerable<string> topics) => Task.CompletedTask;

        public Task CommitAsync(object? sender) => Task.CompletedTask;

        public Task RejectAsync(object? sender) => Task.CompletedTask;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
