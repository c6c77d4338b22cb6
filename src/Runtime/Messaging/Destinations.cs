using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>The state of a destination that is busy, slow, heavily used or failing.</summary>
internal sealed class Destination(string route)
{
    public string Route => route;

    /// <summary>The destination's own batch size, for a sender whose calls each have one destination.</summary>
    public BatchSize Size { get; } = new();

    /// <summary>True while a call to this destination has outlasted its page, and is still in flight.</summary>
    public bool IsBusy { get; set; }

    /// <summary>True if the last call took so long that a page does not wait for the next.</summary>
    public bool IsSlow { get; set; }

    /// <summary>
    /// The number of consecutive failed calls. While there are any, the destination gets only single messages as
    /// probes.
    /// </summary>
    public int Failures { get; set; }

    public string Why { get; set; } = "";

    public bool HasHung { get; set; }

    /// <summary>True if another destination has worked between two failures of this destination.</summary>
    public bool FailsAlone { get; set; }

    public long SuccessesAtFailure { get; set; }

    public long ResumeAtMs { get; set; }

    /// <summary>The sequence number of the row at which sending resumes, or 0 if none is known.</summary>
    public long ResumeSeq { get; set; }

    /// <summary>The number of rows from which <see cref="ResumeSeq"/> was picked at random.</summary>
    public int Candidates { get; set; }

    /// <summary>
    /// The rows that may have caused a failure, and are sent alone. The value is true once that row has failed alone.
    /// </summary>
    public Dictionary<long, bool> Suspects { get; } = [];

    public long SeenMs { get; set; }

    public bool IsWaiting => IsBusy || Failures > 0;
}

/// <summary>
/// A circuit breaker for each destination (ADR 0034). The messages of a failing destination stay in the outbox. From
/// time to time, a random one of them is sent as a probe. This class does no I/O, and only the relay's loop uses it.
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

    /// <summary>Returns true if a row that is otherwise ready may be sent to its destination now.</summary>
    /// <param name="row">A row that no earlier row of its key blocks.</param>
    /// <param name="isSwept">True if a later sweep could send the row too.</param>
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

    /// <summary>Forgets the probes that were admitted for a page. They have been sent, or will not be.</summary>
    public void EndPage() => _probes.Clear();

    /// <summary>
    /// Returns the sequence number at which to resume the destination that has waited longest, or null.
    /// </summary>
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

    /// <summary>
    /// Records a call that did not fail. Returns true if a failing destination has thereby recovered.
    /// </summary>
    public bool Responded(CallResult call)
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
                destination.Suspects.Clear(); // the destination is only slow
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

    /// <summary>
    /// Marks the rows of a call that has hung as suspects. One of them is the cause, or the batch was too large.
    /// </summary>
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
    public bool IsPoisonMessage(OutboxRow row) =>
        Find(row) is { Failures: 0 } one && one.Suspects.GetValueOrDefault(row.Seq);

    /// <summary>Records a failed call whose rows have one destination.</summary>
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
