using Ccr.Messaging;
using RabbitMQ.Client;

namespace Ccr.Demo.Messages;

/// <summary>RabbitMQ with quorum queues.</summary>
public sealed class RabbitMqCampaignBroker(RabbitMqBroker server) : ICampaignBroker
{
    private IConnection _listener = null!;

    public string Name => "RabbitMQ";

    public Uri Address => server.Address;

    public Task CreateQueuesAsync() => Queues.CreateAsync(Address, Queues.Orders, Queues.Replies);

    public async Task<IAsyncDisposable> ListenAsync(Func<string, Reply, Task> receive)
    {
        _listener = await Queues.ConnectAsync(Address);
        await Queues.ConsumeAsync(_listener, Queues.Replies, receive);
        return _listener;
    }

    public async Task<bool> SendAsync(OutboxMessage[] messages, CancellationToken cancellation)
    {
        await using RabbitMqSender sender = new(Address);
        return await sender.SendAsync(messages, cancellation) is [];
    }

    public async Task<long> CountAsync(string queue)
    {
        await using IChannel channel = await _listener.CreateChannelAsync();
        return await channel.MessageCountAsync(queue);
    }

    public Task KillAsync() => server.KillAsync();

    public Task StartAsync() => server.StartAsync();
}
