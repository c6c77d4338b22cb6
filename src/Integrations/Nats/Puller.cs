using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Ccr.Nats;

/// <summary>
/// Pulls the messages of one JetStream consumer, and keeps them from being redelivered. The client's own loops would
/// prefetch beyond the limit, or drop what arrives as they end, which then waits for AckWait.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class Puller
{
    private const int RequestExpired = 408;

    /// <summary>A stop waits for the expiry of the last pull. NATS 2.9 does not always report it.</summary>
    private static readonly TimeSpan PullTime = TimeSpan.FromSeconds(1), PullTimeout = 1.5 * PullTime;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly NatsLink _link;
    private readonly INatsJSConsumer _consumer;
    private readonly int _limit;
    private readonly CancellationToken _closing;
    private readonly string _inbox;
    private readonly SemaphoreSlim _changed = new(0);

    /// <summary>The unacknowledged messages, and those of them that count against the limit.</summary>
    private readonly HashSet<INatsJSMsg<byte[]>> _held = new(ReferenceEqualityComparer.Instance),
        _counted = new(ReferenceEqualityComparer.Instance);

    private Action<string> _lost = _ => { };
    private Task _pulling = Task.CompletedTask;
    private bool _isSubscribed;

    /// <summary>How many messages the current pull may still bring.</summary>
    private int _awaited;

    /// <exception cref="IOException">The consumer's settings are not safe.</exception>
    public Puller(NatsLink link, INatsJSConsumer consumer, int limit, CancellationToken closing)
    {
        ConsumerRules.Check(consumer.Info, keepsOrder: limit == 1);
        (_link, _consumer, _limit, _closing, _inbox) = (link, consumer, limit, closing, link.JetStream.NewBaseInbox());
    }

    public async Task OpenAsync(Action<INatsJSMsg<byte[]>> received, Action<string> lost)
    {
        _lost = lost;
        INatsSub<byte[]> inbox = await _link.Connection.SubscribeCoreAsync<byte[]>(_inbox, cancellationToken: _closing)
            .ConfigureAwait(false);
        _ = RunAsync(() => ReadAsync(inbox, received));
        _ = RunAsync(KeepAsync);
        _ = RunAsync(CheckAsync);
    }

    public void Subscribe()
    {
        lock (_lock)
        {
            _counted.Clear();
            if (!_isSubscribed)
            {
                (_isSubscribed, _pulling) = (true, RunAsync(PullAsync));
            }

            Wake();
        }
    }

    public Task UnsubscribeAsync()
    {
        lock (_lock)
        {
            _isSubscribed = false;
            Wake();
            return _pulling;
        }
    }

    public async Task AcknowledgeAsync(INatsJSMsg<byte[]> message)
    {
        await message.AckAsync(new() { DoubleAck = true }, _closing).ConfigureAwait(false);
        lock (_lock)
        {
            _held.Remove(message);
            _counted.Remove(message);
            Wake();
        }
    }

    /// <summary>
    /// Returns the held messages. The last pull ends first: NATS 2.9 would assign a message to it although nobody
    /// listens, and would then deliver another one twice.
    /// </summary>
    public async Task ReturnAsync()
    {
        await UnsubscribeAsync().ConfigureAwait(false);
        foreach (INatsJSMsg<byte[]> message in Held().OrderBy(one => one.Metadata?.Sequence.Stream))
        {
            await message.NakAsync(new() { DoubleAck = false }, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private INatsJSMsg<byte[]>[] Held()
    {
        lock (_lock)
        {
            return [.. _held];
        }
    }

    private void Wake()
    {
        if (_changed.CurrentCount == 0)
        {
            _changed.Release();
        }
    }

    private Task RunAsync(Func<Task> loop) => Task.Run(
        async () =>
        {
            try
            {
                await loop().ConfigureAwait(false);
            }
            catch (Exception e)
            {
                _lost(e is IOException ? e.Message : $"A request to NATS has failed: {e.Message}.");
            }
        },
        CancellationToken.None);

    private async Task ReadAsync(INatsSub<byte[]> inbox, Action<INatsJSMsg<byte[]>> received)
    {
        await foreach (NatsMsg<byte[]> got in inbox.Msgs.ReadAllAsync(_closing).ConfigureAwait(false))
        {
            bool isStatus = string.IsNullOrEmpty(got.ReplyTo);
            if (isStatus && got.Headers is { Code: not RequestExpired } status)
            {
                _lost($"NATS has refused to deliver: {status.Code} {status.MessageText}.");
            }
            else if (!isStatus)
            {
                INatsJSMsg<byte[]> message = new NatsJSMsg<byte[]>(got, _link.JetStream);
                lock (_lock)
                {
                    _held.Add(message);
                    _counted.Add(message);
                }

                received(message);
            }

            lock (_lock)
            {
                _awaited = isStatus ? 0 : Math.Max(0, _awaited - 1);
                Wake();
            }
        }
    }

    private async Task PullAsync()
    {
        ConsumerInfo info = _consumer.Info;
        string subject = $"{_link.JetStream.Opts.Prefix}.CONSUMER.MSG.NEXT.{info.StreamName}.{info.Name}";
        int batchMax = info.Config.MaxBatch > 0 ? info.Config.MaxBatch : _limit;
        for (long pulledAt = 0; ; await _changed.WaitAsync(PullTime / 2, _closing).ConfigureAwait(false))
        {
            int batch = 0;
            lock (_lock)
            {
                if (_awaited == 0 || Stopwatch.GetElapsedTime(pulledAt) >= PullTimeout)
                {
                    if (!_isSubscribed)
                    {
                        return;
                    }

                    batch = _awaited = Math.Clamp(_limit - _counted.Count, 0, batchMax);
                }
            }

            if (batch > 0)
            {
                pulledAt = Stopwatch.GetTimestamp();
                await _link.Connection.PublishAsync(
                    subject, new ConsumerGetnextRequest { Batch = batch, Expires = PullTime }, replyTo: _inbox,
                    serializer: NatsJSJsonSerializer<ConsumerGetnextRequest>.Default, cancellationToken: _closing)
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>Restarts the AckWait of the held messages, during their handlers and through outages.</summary>
    private async Task KeepAsync()
    {
        while (true)
        {
            TimeSpan pause = _consumer.Info.Config.AckWait / 4;
            await Task.Delay(pause < CheckInterval ? pause : CheckInterval, _closing).ConfigureAwait(false);
            foreach (INatsJSMsg<byte[]> message in Held())
            {
                await message.AckProgressAsync(new() { DoubleAck = false }, _closing).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Notices a silent server, a deleted consumer, and a change of its settings.</summary>
    private async Task CheckAsync()
    {
        while (true)
        {
            await Task.Delay(CheckInterval, _closing).ConfigureAwait(false);
            await _consumer.RefreshAsync(_closing).ConfigureAwait(false);
            ConsumerRules.Check(_consumer.Info, keepsOrder: _limit == 1);
        }
    }
}
