using Ccr.Client;
using DotNetCore.CAP;
using DotNetCore.CAP.Internal;
using DotNetCore.CAP.Messages;
using DotNetCore.CAP.Transport;
using Microsoft.Extensions.DependencyInjection;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace Ccr.Cap;

/// <summary>
/// Sends in place of CAP's transport for RabbitMQ, with its connection and its exchange, and waits for the broker's
/// confirmation. That transport reports success once it has written to the socket, even with PublishConfirms.
/// </summary>
/// <param name="pool">CAP's pool of channels. It is in a package that only some programs have.</param>
/// <param name="address">The broker's address.</param>
internal sealed class ConfirmingTransport(object pool, BrokerAddress address) : ITransport
{
    /// <summary>A broker with an alarm confirms nothing. CAP sends the message again later.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly string _exchange = (string)MessagingNames.CapExchange.ValueOf(pool)!;
    private readonly Lock _lock = new();
    private Task<IChannel>? _channel;

    public BrokerAddress BrokerAddress => address;

    /// <summary>Returns the same services, but with this transport if they have CAP's own for RabbitMQ.</summary>
    /// <exception cref="NotSupportedException">CAP's package lacks a member that is needed.</exception>
    public static IServiceProvider ReplaceIn(IServiceProvider services)
    {
        if (services.GetService<ITransport>() is not { } own
            || own.GetType().Assembly is var library && library.GetName().Name != MessagingNames.CapConfirms.Library)
        {
            return services;
        }

        MessagingNames.CapConfirms.Require(library);
        object pool = services.GetRequiredService(MessagingNames.CapPool.TypeIn(library)!);
        return new WithTransport(services, new ConfirmingTransport(pool, own.BrokerAddress));
    }

    public async Task<OperateResult> SendAsync(TransportMessage message)
    {
        BasicProperties properties = new()
        {
            MessageId = message.GetId(),
            Persistent = true,
            Headers = message.Headers.ToDictionary(header => header.Key, header => (object?)header.Value),
        };
        using CancellationTokenSource timeout = new(Patience);
        Task<IChannel> opening = GetChannelAsync();
        try
        {
            IChannel channel = await opening.WaitAsync(timeout.Token).ConfigureAwait(false);
            await channel.BasicPublishAsync(
                _exchange, message.GetName(), mandatory: false, properties, message.Body, timeout.Token)
                .ConfigureAwait(false);
            return OperateResult.Success;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (e is not PublishException)
            {
                Discard(opening);
            }

            return OperateResult.Failed(
                new PublisherSentFailedException($"RabbitMQ has not confirmed the message. {e.Message}", e));
        }
    }

    private Task<IChannel> GetChannelAsync()
    {
        lock (_lock)
        {
            return _channel ??= Task.Run(OpenAsync); // CAP connects synchronously
        }
    }

    private async Task<IChannel> OpenAsync()
    {
        IConnection connection = (IConnection)MessagingNames.CapConnection.InvokerFor(pool)!.Invoke(pool)!;
        IChannel channel = await connection.CreateChannelAsync(
            new CreateChannelOptions(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true))
            .ConfigureAwait(false);
        await channel.ExchangeDeclareAsync(_exchange, ExchangeType.Topic, durable: true).ConfigureAwait(false);
        return channel;
    }

    /// <summary>Closes a channel in the background, because its broker may not answer.</summary>
    private void Discard(Task<IChannel> opening)
    {
        lock (_lock)
        {
            if (_channel != opening)
            {
                return;
            }

            _channel = null;
        }

        _ = Task.Run(async () =>
        {
            await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (opening.IsCompletedSuccessfully)
            {
                await (await opening.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
            }
        });
    }

    private sealed class WithTransport(IServiceProvider services, ITransport transport) : IKeyedServiceProvider
    {
        public object? GetService(Type serviceType) => serviceType == typeof(ITransport) ? transport
            : serviceType == typeof(IServiceProvider) ? this
            : services.GetService(serviceType);

        public object? GetKeyedService(Type serviceType, object? serviceKey) =>
            services.GetKeyedService(serviceType, serviceKey);

        public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
            services.GetRequiredKeyedService(serviceType, serviceKey);
    }
}
