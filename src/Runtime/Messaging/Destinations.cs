using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>What a process remembers of a destination that is busy, slow, much used or failing.</summary>
internal sealed class Destination(string route)
{
    public string Route => route;

    /// <summary>Used with a sender whose calls each have one destination.</summary>
    public BatchSize Size { get; } = new();

    /// <summary>It has a call that has outlasted its page.</summary>
    public bool IsBusy { get; set; }

    /// <summary>Its last call was not worth waiting for.</summary>
    public bool IsSlow { get; set; }

    /// <summary>Failed calls in a row. While there are any, it gets only single messages as probes.</summary>
    public int Failures { get; set; }

    public string Why { get; set; } = "";

    public bool HasHung { get; set; }

    /// <summary>Another destination has worked between two of its failures.</summary>
    public bool FailsAlone { get; set; }

    public long SuccessesAtFailure { get; set; }

    public long ResumeAtMs { get; set; }

    /// <summary>The number of the row at which it goes on, or 0 if none is known.</summary>
    public long ResumeSeq { get; set; }

    /// <summary>The number of rows from which <see cref="ResumeSeq"/> was drawn.</summary>
    public int Candidates { get; set; }

    /// <summary>Rows that may be the cause of a failure, and are sent alone. True if one has failed alone.</summary>
    public Dictionary<long, bool> Suspects { get; } = [];

    public long SeenMs { get; set; }

    public bool IsWaiting => IsBusy || Failures > 0;
}

/// <summary>
/// A circuit breaker for each destination (ADR 0034). The messages of one that fails stay in the outbox, and a random
/// one is sent as a probe from time to time. It does no I/O, and only the relay's loop uses it.
/// </summary>
internal sealed class Destinations(TimeProvider time)
{
    private const int PauseMsMin = 100, OutagePauseMsMax = 1_500, PauseMsMax = 10_000, HungPauseMsMax = 60_000;
    private const int ForgottenAfterMs = 600_000;

    private readonly Dictionary<string, Destination> _known = [];
    private readonly Dictionary<Destination, OutboxRow> _probes = [];
    private long _successes, _probeAtMs, _hungProbeAtMs;

    /// <summary>When <see cref="TakeResume"/> next has a result.</summary>
    public long NextResumeMs => Resumable.Select(DueMs).Append(long.MaxValue).Min();

    public Destination? AnyFailing => _known.Values.FirstOrDefault(one => one.Failures > 0);

    private IEnumerable<Destination> Resumable => _known.Values.Where(one => one.ResumeSeq > 0 && !one.IsBusy);

    public Destination? Find(OutboxRow row) =>
        _known.Count == 0 ? null : _known.GetValueOrDefault(MessageHeaders.RouteOf(row));

    public bool IsWaiting(OutboxRow row) => Find(row) is { IsWaiting: true };

    public bool IsProbe(OutboxRow row) => Find(row) is { } destination && _probes.GetValueOrDefault(destination) == row;

    public bool GoesAlone(OutboxRow row) =>
        Find(row) is { } one && (one.Failures > 0 || one.Suspects.ContainsKey(row.Seq));

    /// <summary>Returns true if a row that could be sent may be sent now.</summary>
    /// <param name="row">It is the first of its key.</param>
    /// <param name="isSwept">True if a later sweep could send it too.</param>
    public bool Admit(OutboxRow row, bool isSwept)
    {
        if (Find(row) is not { IsWaiting: true } destination)
        {
            return true;
        }

        destination.SeenMs = time.NowMs();
        if (destination is { IsBusy: false, ResumeSeq: 0 } && destination.SeenMs >= DueMs(destination)
            && _probes.TryAdd(destination, row))
        {
            return true;
        }

        // Any row may be the next probe, so that one bad message cannot keep its destination down.
        if (isSwept && !destination.IsBusy && Random.Shared.Next(++destination.Candidates) == 0)
        {
            destination.ResumeSeq = row.Seq;
        }

        return false;
    }

    /// <summary>The probes that were admitted have been sent, or will not be.</summary>
    public void EndPage() => _probes.Clear();

    /// <summary>Returns the number at which the destination that has waited longest goes on, or null.</summary>
    public long? TakeResume()
    {
        long nowMs = time.NowMs();
        foreach (Destination old in _known.Values.Where(one => !one.IsBusy && nowMs - one.SeenMs > ForgottenAfterMs))
        {
            _known.Remove(old.Route);
        }

        if (Resumable.Where(one => DueMs(one) <= nowMs).MinBy(one => one.ResumeAtMs) is not { } next)
        {
            return null;
        }

        (long seq, next.ResumeSeq, next.Candidates) = (next.ResumeSeq, 0, 0);
        return seq;
    }

    public Destination Of(OutboxRow row)
    {
        string route = MessageHeaders.RouteOf(row);
        Destination destination = _known.GetValueOrDefault(route) ?? (_known[route] = new Destination(route));
        destination.SeenMs = time.NowMs();
        return destination;
    }

    /// <summary>Takes a call that has no failure. Returns true if that ends the failure of its destination.</summary>
    public bool Answered(CallResult call)
    {
        bool hasRecovered = false;
        _successes += call.Confirmed.Count;
        foreach (OutboxRow row in call.Rows)
        {
            if (Find(row) is not { } destination)
            {
                continue;
            }

            hasRecovered |= destination.Failures > 0;
            (destination.Failures, destination.FailsAlone, destination.ResumeAtMs) = (0, false, 0);
            destination.Suspects.Remove(row.Seq);
            if (call.Took >= SenderCalls.ShortTimeout)
            {
                destination.Suspects.Clear(); // it is only slow
            }

            if (destination is { IsBusy: false, IsSlow: false, Suspects.Count: 0, Size.Rows: BatchSize.Initial })
            {
                _known.Remove(destination.Route);
            }
        }

        // After an outage of the whole broker, the other destinations need no probes of their own.
        foreach (Destination other in !hasRecovered ? []
            : _known.Values.Where(one => one is { Failures: > 0, FailsAlone: false, HasHung: false }))
        {
            other.Failures = 0;
            other.Suspects.Clear();
        }

        return hasRecovered;
    }

    /// <summary>One of these rows has made a call hang, or there were too many.</summary>
    public void Suspect(OutboxRow[] rows)
    {
        foreach (OutboxRow row in rows)
        {
            Destination destination = Of(row);
            destination.HasHung = true;
            destination.Suspects.TryAdd(row.Seq, false);
        }
    }

    /// <summary>True if a row has now failed alone both before and after its destination has worked.</summary>
    public bool IsGuilty(OutboxRow row) => Find(row) is { Failures: 0 } one && one.Suspects.GetValueOrDefault(row.Seq);

    /// <summary>Takes a failed call with one destination.</summary>
    /// <param name="call">The call.</param>
    /// <param name="hasBlocked">True if no other call could be made meanwhile.</param>
    public Destination Failed(CallResult call, bool hasBlocked)
    {
        Destination destination = Of(call.Rows[0]);
        bool othersWork = destination.Failures > 0 && _successes > destination.SuccessesAtFailure;
        if (call.Rows is [var only] && (call.HasHung || destination.Failures == 0))
        {
            destination.Suspects[only.Seq] = true;
        }

        (destination.Why, destination.HasHung) = (call.Failure!.Message, call.HasHung);
        (destination.FailsAlone, destination.SuccessesAtFailure) = (destination.FailsAlone || othersWork, _successes);
        destination.ResumeAtMs = destination.SeenMs
            + Math.Min(PauseMsMin << Math.Min(destination.Failures++, 10), othersWork ? PauseMsMax : OutagePauseMsMax);
        destination.ResumeSeq = destination.ResumeSeq > 0 ? destination.ResumeSeq : call.Rows[0].Seq;
        _probeAtMs = destination.SeenMs + PauseMsMin;
        if (hasBlocked && call.HasHung && destination.FailsAlone)
        {
            // Probes that hang take about a tenth of the sender's time.
            _hungProbeAtMs = destination.SeenMs + Math.Min(10 * (long)call.Took.TotalMilliseconds, HungPauseMsMax);
        }

        return destination;
    }

    private long DueMs(Destination one) =>
        one.Failures == 0 ? 0 : Math.Max(one.ResumeAtMs, Math.Max(_probeAtMs, one.HasHung ? _hungProbeAtMs : 0));
}
