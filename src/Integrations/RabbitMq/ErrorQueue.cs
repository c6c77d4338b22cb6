using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace Ccr.Messaging;

/// <summary>
/// A consumer's error queue. The broker logs an error for each query about a missing queue, so the first query creates
/// the queue.
/// </summary>
internal sealed class ErrorQueue(RabbitMqConsumerOptions options, TimeProvider time)
{
    /// <summary>How long the queue is assumed to be still missing, if this user may not create it.</summary>
    private static readonly TimeSpan MissingCacheTime = TimeSpan.FromMinutes(5);

    private volatile bool _exists;
    private long _missingAt;

    public async Task<uint> CountAsync(BrokerConnection connection, CancellationToken cancel)
    {
        if (!_exists && Volatile.Read(ref _missingAt) is not 0 and long at
            && time.GetElapsedTime(at) < MissingCacheTime)
        {
            return 0;
        }

        try
        {
            return await EnsureCreatedAsync(connection, cancel).ConfigureAwait(false);
        }
        catch (OperationInterruptedException e) when (e.ShutdownReason?.ReplyCode == Constants.AccessRefused
            && Volatile.Read(ref _missingAt) != 0)
        {
            return 0;
        }
    }

    public async Task ParkAsync(QueueDelivery delivery, string why, CancellationToken cancel)
    {
        _ = await EnsureCreatedAsync(delivery.Source.Connection, cancel).ConfigureAwait(false);
        await delivery.CopyAsync(options.ErrorQueue, delivery.Copies.Parked(options.Queue, why), cancel)
            .ConfigureAwait(false);
    }

    /// <summary>Creates the queue, and returns its length. An existing queue is accepted with any arguments.</summary>
    private async Task<uint> EnsureCreatedAsync(BrokerConnection connection, CancellationToken cancel)
    {
        // By default RabbitMQ 4 drops a message that was fetched 20 times, even just to view it. The limit -1 turns
        // that off, but version 3 refuses that value.
        uint? count = (_exists ? await LengthAsync().ConfigureAwait(false) : null)
            ?? await DeclareAsync(limit: -1, Constants.PreconditionFailed, Constants.AccessRefused)
                .ConfigureAwait(false)
            ?? await LengthAsync().ConfigureAwait(false);
        _exists = count is not null;
        Volatile.Write(ref _missingAt, count is null ? time.GetTimestamp() : 0);
        count ??= await DeclareAsync(limit: null).ConfigureAwait(false);
        _exists = true;
        return count!.Value;

        Task<uint?> LengthAsync() => connection.GetLengthAsync(options.ErrorQueue, cancel);

        Task<uint?> DeclareAsync(int? limit, params int[] toleratedCodes)
        {
            Dictionary<string, object?> arguments = new() { ["x-queue-type"] = "quorum" };
            _ = limit is null || arguments.TryAdd("x-delivery-limit", limit);
            return connection.TryDeclareAsync(
                channel => channel.QueueDeclareAsync(
                    options.ErrorQueue, durable: true, exclusive: false, autoDelete: false, arguments,
                    cancellationToken: cancel),
                toleratedCodes, cancel);
        }
    }
}
