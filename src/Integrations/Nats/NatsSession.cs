using Ccr.Runtime.Messaging.Consuming;
using NATS.Client.JetStream;

namespace Ccr.Nats;

/// <summary>One connection that pulls a consumer's new messages, and its requeued ones.</summary>
internal sealed class NatsSession : IQueueSession<NatsMessage>
{
    private static readonly TimeSpan ReturnTimeout = TimeSpan.FromSeconds(2.5);

    private readonly NatsConsumerOptions _options;
    private readonly NatsLink _link;
    private readonly ErrorStream _errors;
    private readonly CancellationTokenSource _disposing = new(), _closing = new();
    private Task _opening = Task.CompletedTask;
    private Puller[] _pullers = [];

    public NatsSession(NatsConsumerOptions options)
    {
        (_options, _link) = (options, new(options.Settings));
        _errors = new(_link, options);
    }

    public Task OpenAsync(
        Action<QueueDelivery<NatsMessage>> delivered, Action<string> lost, CancellationToken cancellationToken) =>
        _opening = ConnectAsync(delivered, lost, cancellationToken);

    public Task SubscribeAsync(CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_disposing.IsCancellationRequested, this);
        Array.ForEach(_pullers, one => one.Subscribe());
        return Task.CompletedTask;
    }

    public Task UnsubscribeAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(_pullers.Select(one => one.UnsubscribeAsync())).WaitAsync(cancellationToken);

    public Task<long> CountParkedAsync(CancellationToken cancellationToken) => _errors.CountAsync(cancellationToken);

    /// <summary>Without a connection, the server returns the messages after the consumer's AckWait.</summary>
    public async ValueTask DisposeAsync()
    {
        await _disposing.CancelAsync().ConfigureAwait(false);
        await _opening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_pullers is not [] && !_link.IsBroken)
        {
            await ReturnAsync().WaitAsync(ReturnTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _closing.CancelAsync().ConfigureAwait(false);
        await _link.DisposeAsync().ConfigureAwait(false);

        async Task ReturnAsync()
        {
            await Task.WhenAll(_pullers.Select(one => one.ReturnAsync())).ConfigureAwait(false);
            await _link.PingAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    private async Task ConnectAsync(
        Action<QueueDelivery<NatsMessage>> delivered, Action<string> lost, CancellationToken stopping)
    {
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(stopping, _disposing.Token);
        await _link.Connected.WaitAsync(linked.Token).ConfigureAwait(false);
        _link.Connection.ConnectionDisconnected += (_, _) => LoseAsync("The connection to NATS was lost.");
        _link.Connection.ServerError += (_, error) => LoseAsync($"NATS reports an error: {error.Error}.");
        INatsJSConsumer consumer = await FindAsync(linked.Token).ConfigureAwait(false);
        Puller fresh = new(_link, consumer, _options.Concurrency, _closing.Token);
        Puller requeued = new(_link, await _errors.OpenAsync(linked.Token).ConfigureAwait(false), 1, _closing.Token);
        _pullers = [fresh, requeued];
        await fresh.OpenAsync(got => Deliver(StreamEntry.Of(got), got, fresh), lost).ConfigureAwait(false);
        await requeued.OpenAsync(got => Deliver(_errors.Restore(got), got, requeued), lost).ConfigureAwait(false);

        void Deliver(StreamEntry entry, INatsJSMsg<byte[]> got, Puller source) =>
            delivered(new NatsDelivery(entry.ToMessage(_options.Stream), entry, got, source, _errors));

        ValueTask LoseAsync(string why)
        {
            lost(why);
            return default;
        }
    }

    private async Task<INatsJSConsumer> FindAsync(CancellationToken cancel)
    {
        try
        {
            return await _link.JetStream.GetConsumerAsync(_options.Stream, _options.Consumer, cancel)
                .ConfigureAwait(false);
        }
        catch (NatsJSApiException e) when (e.Error.ErrCode is ApiErrors.StreamNotFound or ApiErrors.ConsumerNotFound)
        {
            throw new IOException($"Create the stream {_options.Stream} and its consumer {_options.Consumer}.", e);
        }
    }
}
