using Ccr.Client.Watching;
using Ccr.Protocol.Messages;

namespace Ccr.Monitoring;

/// <summary>The transactions that ended in one interval. Its size does not depend on their number.</summary>
internal sealed class ActivitySample
{
    /// <summary>From a microsecond to an hour. A quantile is off by 5 % at most.</summary>
    private const int BucketsPerDoubling = 8, Buckets = 32 * BucketsPerDoubling;

    private const int KeptMax = 16;

    private readonly int[] _durations = new int[Buckets];
    private readonly List<EndedTransaction> _kept = [];

    public DateTimeOffset EndedAt { get; set; }

    public double Seconds { get; set; }

    public int Committed { get; private set; }

    /// <summary>Rolled back, or with an unknown outcome.</summary>
    public int Failed { get; private set; }

    /// <summary>The first transactions, and the slowest of the others.</summary>
    public IReadOnlyList<EndedTransaction> Kept => _kept;

    public void Add(in EndedTransaction ended)
    {
        _ = ended.Outcome == Outcome.Committed ? Committed++ : Failed++;
        _durations[Math.Min(Buckets - 1, (int)(Math.Log2(Math.Max(1, ended.Seconds * 1e6)) * BucketsPerDoubling))]++;
        if (_kept.Count < KeptMax)
        {
            _kept.Add(ended);
        }
        else if (ended.Seconds > _kept[^1].Seconds)
        {
            _kept[^1] = ended;
        }
    }

    /// <summary>Null if no transaction has ended.</summary>
    public double? QuantileMs(double quantile)
    {
        for (int bucket = 0, seen = 0; bucket < Buckets; bucket++)
        {
            seen += _durations[bucket];
            if (seen > 0 && seen >= quantile * (Committed + Failed))
            {
                return Math.Round(Math.Pow(2, (bucket + 0.5) / BucketsPerDoubling) / 1000, 3);
            }
        }

        return null;
    }
}
