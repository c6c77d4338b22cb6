using Ccr.Demo.Messages;
using Ccr.Messaging;
using DotNetCore.CAP;
using DotNetCore.CAP.Messages;
using DotNetCore.CAP.Transport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.LibraryWorker;

/// <summary>Ccr's inbox drops repeated orders, and CAP stores and sends the replies.</summary>
public static class CapWorker
{
    public static async Task RunAsync(Worker settings)
    {
        await using RabbitMqSender sender = new(settings.Broker);
        Transport transport = new(sender);
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddCcr(ccr => settings.AddDatabases(ccr).AddInbox("orders"))
            .AddSingleton(new CapMessageQueueMakerService("RabbitMQ"))
            .AddSingleton<ITransport>(transport).AddSingleton<IConsumerClientFactory>(transport)
            .AddCap(cap =>
            {
                cap.UsePostgreSql(settings.Orders).UseCcrTransactions("orders");

                // By default it sends the messages of a killed process after four minutes.
                (cap.FallbackWindowLookbackSeconds, cap.FailedRetryInterval) = (5, 1);
            });
        using IHost host = builder.Build();
        await host.Services.GetRequiredService<IBootstrapper>().BootstrapAsync();
        await host.StartAsync();
        ICapPublisher publisher = host.Services.GetRequiredService<ICapPublisher>();
        await settings.ConsumeAsync(
            host.Services.GetRequiredService<CcrRuntime>(), reply => publisher.PublishAsync(Queues.Replies, reply));
        await host.StopAsync();
    }

    private sealed class Transport(RabbitMqSender sender) : ITransport, IConsumerClientFactory
    {
        private readonly Lock _lock = new();
        private Task _last = Task.CompletedTask;

        public BrokerAddress BrokerAddress => new("RabbitMQ", "loopback");

        /// <summary>A sender takes one call at a time.</summary>
        public Task<OperateResult> SendAsync(TransportMessage message)
        {
            lock (_lock)
            {
                Task<OperateResult> sending = SendAfterAsync(_last, message);
                _last = sending;
                return sending;
            }
        }

        public Task<IConsumerClient> CreateAsync(string groupName, byte groupConcurrent) =>
            throw new NotSupportedException("There is no subscriber.");

        private async Task<OperateResult> SendAfterAsync(Task earlier, TransportMessage message)
        {
            await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            OutboxMessage reply = new(message.GetName(), message.Body) { Id = message.GetId() };
            return await sender.SendAsync([reply], CancellationToken.None) is [{ } rejected]
                ? OperateResult.Failed(new IOException(rejected.Reason))
                : OperateResult.Success;
        }
    }
}
