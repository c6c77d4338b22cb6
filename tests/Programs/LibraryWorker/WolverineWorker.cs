using Ccr.Demo.Messages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wolverine;
using Wolverine.ErrorHandling;
using Wolverine.Postgresql;
using Wolverine.RabbitMQ;

namespace Ccr.LibraryWorker;

/// <summary>Wolverine receives and sends through RabbitMQ, with its durable inbox and outbox.</summary>
public static class WolverineWorker
{
    public static async Task RunAsync(Worker settings)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddCcr(ccr => settings.AddDatabases(ccr));
        builder.UseWolverine(options =>
        {
            options.PersistMessagesWithPostgresql(settings.Orders, "wolverine");
            options.UseCcrTransactions("orders");
            options.UseRabbitMq(settings.Broker).DisableDeadLetterQueueing();
            options.ListenToRabbitQueue(Queues.Orders).DefaultIncomingMessage<Order>().UseDurableInbox();
            options.PublishMessage<Reply>().ToRabbitQueue(Queues.Replies);
            options.OnException<DeclinedException>().Discard();
            options.OnAnyException().ScheduleRetryIndefinitely(TimeSpan.FromSeconds(1));
            options.Durability.Mode = DurabilityMode.Solo;

            // This mode otherwise looks only at its start, and misses a reply that Ccr's recovery commits later.
            options.Durability.OutboxStaleTime = TimeSpan.FromSeconds(10);
        });
        using IHost host = builder.Build();
        await host.StartAsync();
        await Worker.ServeAsync();
        await host.StopAsync();
    }
}

public static class OrderHandler
{
    public static async Task HandleAsync(Order order, IMessageBus bus, CcrRuntime ccr)
    {
        await Worker.WriteAsync(ccr, order.Id);
        await bus.PublishAsync(new Reply(order.Id));
        order.ThrowIfDeclined();
    }
}
