using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Ccr.Demo.Messages;
using RabbitMQ.Client;

namespace Ccr.Bench.Messages;

/// <summary>
/// Transactions that write two databases, each with one message. That goes through the outbox, or the client publishes
/// it after the commit, on a channel of its own. A message counts when the consumer has it.
/// </summary>
internal sealed class MessageLoad(CcrRuntime ccr, IChannel[] channels)
{
    private const int BodyBytes = 256;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<int, TaskCompletionSource<long>> _awaited = [];
    private int _lastId;

    /// <summary>The outbox then keeps an order, which a plain publish does not.</summary>
    internal bool HasKeys { get; set; }

    internal static byte[] BodyOf(int id) => Encoding.ASCII.GetBytes($"{id}".PadRight(BodyBytes));

    internal Task ConsumeAsync(IConnection broker) => Queues.ConsumeAsync<int>(broker, Queues.Replies, (_, id) =>
    {
        _awaited.TryRemove(id, out TaskCompletionSource<long>? arrival);
        arrival?.SetResult(Stopwatch.GetTimestamp());
        return Task.CompletedTask;
    });

    internal async Task<double> RateAsync(bool usesOutbox, int clients, TimeSpan time)
    {
        (long start, int before) = (Stopwatch.GetTimestamp(), _lastId);
        await Task.WhenAll(channels.Take(clients).Select(channel => Task.Run(async () =>
        {
            while (Stopwatch.GetElapsedTime(start) < time)
            {
                await SellAsync(usesOutbox ? null : channel, null);
            }
        })));
        await Task.WhenAll(_awaited.Values.Select(one => one.Task)).WaitAsync(Limit);
        return (_lastId - before) / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    /// <summary>The median microseconds from the commit to the consumer, with one message under way.</summary>
    internal async Task<double> DelayAsync(bool usesOutbox, int count)
    {
        List<double> delays = [];
        while (delays.Count < count)
        {
            long committed = 0;
            TaskCompletionSource<long> arrival =
                await SellAsync(usesOutbox ? null : channels[0], () => committed = Stopwatch.GetTimestamp());
            delays.Add(Stopwatch.GetElapsedTime(committed, await arrival.Task.WaitAsync(Limit)).TotalMicroseconds);
        }

        return delays.Order().ElementAt(count / 2);
    }

    private async Task<TaskCompletionSource<long>> SellAsync(IChannel? plain, Action? committed)
    {
        int id = Interlocked.Increment(ref _lastId);
        TaskCompletionSource<long> arrival = _awaited[id] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await ccr.RunAsync(async cancel =>
        {
            await Worker.WriteAsync(ccr, id);
            if (committed is not null)
            {
                ccr.AfterCommit(committed);
            }

            if (plain is null)
            {
                await ccr.Outbox.SendAsync(Queues.Replies, BodyOf(id), HasKeys ? $"{id}" : null, cancel);
            }
        });
        if (plain is not null)
        {
            BasicProperties properties = new() { Persistent = true, MessageId = $"{Guid.NewGuid()}" };
            await plain.BasicPublishAsync("", Queues.Replies, mandatory: true, properties, BodyOf(id));
        }

        return arrival;
    }
}
