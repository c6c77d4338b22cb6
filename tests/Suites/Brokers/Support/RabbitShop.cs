using DotNetCore.CAP;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wolverine;
using Wolverine.Configuration;
using Wolverine.Postgresql;
using Wolverine.RabbitMQ;

namespace Ccr.Brokers.Tests.Support;

public sealed record Parcel(int Id);

public sealed record Letter(int Id);

/// <summary>Wolverine with a real broker. No endpoint asks for a durable mode.</summary>
public sealed class WolverineRabbitShop(Uri broker) : Shop
{
    protected override void Configure(IHostApplicationBuilder builder) => builder.UseWolverine(options =>
    {
        options.ApplicationAssembly = typeof(WolverineRabbitShop).Assembly;
        options.Discovery.DisableConventionalDiscovery();
        options.Durability.Mode = DurabilityMode.Solo;
        options.PersistMessagesWithPostgresql(Orders, "wolverine");
        options.Policies.AllLocalQueues(queue =>
        {
            if (((IEndpointExpression)queue).Endpoint.EndpointName == "by-policy")
            {
                queue.BufferedInMemory();
            }
        });
        options.UseCcrTransactions("orders");
        options.UseRabbitMq(broker).DisableDeadLetterQueueing();
        options.PublishMessage<Parcel>().ToRabbitQueue("parcels");
        options.PublishMessage<Letter>().ToRabbitQueue("chosen").BufferedInMemory();
        options.PublishMessage<Letter>().ToRabbitQueue("inline").SendInline();
        options.PublishMessage<Letter>().ToRabbitExchange("letters");
        options.PublishMessage<Letter>().ToRabbitQueue("both");
        options.ListenToRabbitQueue("both");
        options.ListenToRabbitQueue("listened");
        options.LocalQueue("usual");
        options.LocalQueue("by-policy");
        options.LocalQueue("chosen").BufferedInMemory();
    });
}

/// <summary>CAP with its own package for RabbitMQ. It subscribes to the messages named "cap.heard".</summary>
public sealed class CapRabbitShop(int port) : Shop
{
    public const string Exchange = "cap.default.router";

    protected override void Configure(IHostApplicationBuilder builder) => builder.Services
        .AddSingleton<ICapSubscribe>(_ => new Subscriber(this))
        .AddCap(cap =>
        {
            cap.UsePostgreSql(Orders).UseCcrTransactions("orders")
                .UseRabbitMQ(rabbit => (rabbit.HostName, rabbit.Port) = ("127.0.0.1", port));
            (cap.FallbackWindowLookbackSeconds, cap.FailedRetryInterval, cap.FailedRetryCount) = (5, 1, 1_000);
        });

    /// <summary>CAP creates its tables and its queues in the background.</summary>
    protected override async Task StartAsync()
    {
        await base.StartAsync();
        await UntilAsync(() => Task.FromResult(Seen.Lines("consumer registered").Length > 0));
    }

    private sealed class Subscriber(CapRabbitShop shop) : ICapSubscribe
    {
        [CapSubscribe("cap.heard", Group = "shop")]
        public Task HearAsync(int id, [FromCap] CapHeader headers) => shop.ArriveAsync(id, $"{headers["note"]}");
    }
}
