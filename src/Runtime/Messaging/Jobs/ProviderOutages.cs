using Ccr.Client;
using Ccr.Protocol;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>
/// Keeps a backlog from flooding a provider that is down. It holds back only the retries of that destination, so it
/// delays neither a new message nor another destination of the same handler.
/// </summary>
internal sealed class ProviderOutages(TimeProvider time)
{
    /// <summary>One message may cause a provider's error. Only so many errors in a row are an outage.</summary>
    private const int FailuresOfOutage = 3;

    private const int RetryMs = 500, DestinationsMax = 10_000;

    /// <summary>A waiting message is tried well within this time, unless another replica has finished it.</summary>
    private const int ReportedMs = 120_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, (int Failures, long TriedAtMs, string Why)> _failing = [];

    /// <summary>Names one destination that is down, without a full stop; or null.</summary>
    public string? Report
    {
        get
        {
            lock (_lock)
            {
                return _failing.Where(one => time.NowMs() - one.Value.TriedAtMs < ReportedMs)
                    .Select(one => $"The handler of {Printable.Of(one.Key)} waits: {Printable.Clause(one.Value.Why)}")
                    .FirstOrDefault();
            }
        }
    }

    /// <summary>Returns why a retry has to wait. If it returns null, the retry is the next one to try.</summary>
    public string? WhyNoRetry(string destination)
    {
        lock (_lock)
        {
            if (!_failing.TryGetValue(destination, out (int Failures, long TriedAtMs, string Why) known))
            {
                return null;
            }

            if (known.Failures >= FailuresOfOutage && time.NowMs() - known.TriedAtMs < RetryMs)
            {
                return known.Why;
            }

            _failing[destination] = known with { TriedAtMs = time.NowMs() };
            return null;
        }
    }

    /// <summary>Reports an attempt, with a reason if its provider was down. Returns true if an outage begins.</summary>
    public bool Note(string destination, string? why)
    {
        lock (_lock)
        {
            if (why is null)
            {
                _failing.Remove(destination);
                return false;
            }

            if (_failing.Count > DestinationsMax)
            {
                _failing.Clear();
            }

            int failures = _failing.GetValueOrDefault(destination).Failures + 1;
            _failing[destination] = (failures, time.NowMs(), why);
            return failures == FailuresOfOutage;
        }
    }
}
