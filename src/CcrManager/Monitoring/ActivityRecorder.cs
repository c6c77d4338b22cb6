using System.Text.Json.Nodes;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using static Ccr.Monitoring.Json;

namespace Ccr.Monitoring;

/// <summary>
/// api/activity: throughput, latency and some transactions of each second. It records from the first request until
/// half a minute after the last one.
/// </summary>
internal sealed class ActivityRecorder(bool isApplication, TimeProvider time) : IDisposable
{
    private const int SamplesMax = 300, Listed = 6;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1), IdleAfter = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly Queue<ActivitySample> _samples = [];
    private ActivitySample _current = new();
    private ITimer? _timer;
    private long _readAt, _sampledAt;

    public JsonObject Read()
    {
        ActivitySample[] samples = KeepRecording();
        var kept = samples.SelectMany(sample => sample.Kept, (sample, ended) => (sample.EndedAt, Ended: ended));
        return new JsonObject
        {
            ["isApplication"] = isApplication,
            ["now"] = time.GetUtcNow().ToUnixTimeMilliseconds(),
            ["samples"] = List(samples, one => new JsonObject
            {
                ["at"] = one.EndedAt.ToUnixTimeMilliseconds(),
                ["committed"] = Math.Round(one.Committed / one.Seconds, 1),
                ["failed"] = Math.Round(one.Failed / one.Seconds, 1),
                ["p50"] = one.QuantileMs(0.5),
                ["p99"] = one.QuantileMs(0.99),
            }),
            ["latest"] = List(kept.TakeLast(Listed).Reverse(), Of),
            ["slowest"] = List(kept.OrderByDescending(one => one.Ended.Seconds).Take(Listed), Of),
        };
    }

    /// <summary>The steps between this application and its databases, if they were kept.</summary>
    public IReadOnlyList<TraceEvent> StepsOf(AtomicActionId action)
    {
        lock (_lock)
        {
            return _samples.Append(_current).SelectMany(sample => sample.Kept)
                .FirstOrDefault(one => one.Steps is not null && one.Action.Equals(action)).Steps?.Events ?? [];
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            TransactionFeed.Ended -= Record;
            _timer?.Dispose();
            _timer = null;
        }
    }

    private static JsonObject Of((DateTimeOffset At, EndedTransaction Ended) one) => new()
    {
        ["id"] = Text(one.Ended.Action),
        ["at"] = one.At.ToUnixTimeMilliseconds(),
        ["outcome"] = Words(one.Ended.Outcome),
        ["ms"] = one.Ended.Seconds * 1000,
    };

    private ActivitySample[] KeepRecording()
    {
        lock (_lock)
        {
            _readAt = time.GetTimestamp();
            if (_timer is null)
            {
                (_sampledAt, _current) = (_readAt, new ActivitySample());
                TransactionFeed.Ended += Record;
                using (ExecutionContext.SuppressFlow())
                {
                    _timer = time.CreateTimer(_ => EndSample(), null, Interval, Interval);
                }
            }

            return [.. _samples.Where(one => time.GetUtcNow() - one.EndedAt < SamplesMax * Interval)];
        }
    }

    private void Record(EndedTransaction ended)
    {
        // An application and its manager can both report the same transaction.
        if (ended.Role != (isApplication ? FeedRole.Root : FeedRole.Application))
        {
            lock (_lock)
            {
                _current.Add(ended);
            }
        }
    }

    private void EndSample()
    {
        lock (_lock)
        {
            TimeSpan length = time.GetElapsedTime(_sampledAt);
            if (length >= Interval / 2) // late ticks come in a burst
            {
                (_current.EndedAt, _current.Seconds) = (time.GetUtcNow(), length.TotalSeconds);
                _samples.Enqueue(_current);
                _ = _samples.Count > SamplesMax && _samples.TryDequeue(out _);
                (_sampledAt, _current) = (time.GetTimestamp(), new ActivitySample());
            }

            if (time.GetElapsedTime(_readAt) >= IdleAfter)
            {
                Dispose();
            }
        }
    }
}
