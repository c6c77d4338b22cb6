using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>What the readings have shown: the server's timeline, and its standbys.</content>
internal sealed partial class StandbyWatch
{
    /// <summary>A server that has rejected the query for its timeline logs each attempt as an error.</summary>
    private const int RejectedGapMs = 600_000;

    private StandbySet _standbys = new(database, sql.HowToGrant);
    private volatile View? _view;
    private volatile ServerTimeline? _timeline;
    private Reign? _reign;
    private long _rejectedAtMs;

    /// <summary>Called after a reading that has shown a promotion.</summary>
    public Action? FailedOver { get; set; }

    /// <summary>The operator has declared that only a synchronous standby is ever promoted.</summary>
    public bool IsDeclaredLossless { get; set; }

    /// <summary>True if a standby is connected, or has left lately.</summary>
    public bool HasStandbys => _view is { HasStandbys: true };

    /// <summary>True if the server has a standby for which it does not wait itself.</summary>
    public bool IsAsynchronous => _view is { NeedsNoWait: false };

    public View? Latest => _view;

    /// <summary>What the stored proofs show, or null.</summary>
    public string? Inherited { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public bool WasRead => _view is not null;

    /// <summary>True if no recent reading would have shown a standby that is missing.</summary>
    public bool IsStale => !WasRead || MsSinceReading >= QuietMs;

    public long MsSinceReading => time.NowMs() - (_view?.AtMs ?? 0);

    /// <inheritdoc cref="StandbySet.WhyLeftOut"/>
    public string? WhyLeftOut
    {
        get
        {
            lock (_lock)
            {
                return _standbys.WhyLeftOut(time.NowMs() / Patience);
            }
        }
    }

    public HealthProblem? Problem =>
        (WhyLeftOut ?? Inherited) is { } why ? ProblemTable.StandbyLeftOut.Of(database, why, "") : null;

    /// <summary>
    /// Reads the timeline once after each start of the server. Returns false if the server has just rejected that,
    /// because the error has aborted the connection's transaction.
    /// </summary>
    private async ValueTask<bool> IsReadableAsync(StandbyQuery query, string life)
    {
        if (_timeline is { } known && known.Life == life
            && (known.Number > 0 || time.NowMs() - Volatile.Read(ref _rejectedAtMs) < RejectedGapMs))
        {
            return true;
        }

        try
        {
            ServerTimeline now = await sql.TimelineAsync(query).ConfigureAwait(false);
            _timeline = now.Life == life ? now : throw Replaced();
            return true;
        }
        catch (Exception e) when (TransientErrors.CausesOf(e).Any(DatabaseErrors.IsRejection))
        {
            Volatile.Write(ref _rejectedAtMs, time.NowMs());
            _timeline = new(life, "", 0, 0);
            return false;
        }
    }

    private async ValueTask<View> ReadAsync(StandbyQuery query, string life, int pauseMs)
    {
        ServerTimeline timeline = _timeline is { } known && known.Life == life ? known : throw Replaced();
        (long number, long beganMs) = (Interlocked.Increment(ref _begun), time.NowMs());
        StandbyReading reading = await sql.ReadAsync(query, pauseMs, timeline.Number > 0, IsNeverPromoted)
            .ConfigureAwait(false);
        View view;
        bool hasFailedOver;
        lock (_lock)
        {
            if (StandbySql.LifeOf(reading.Senders) != life || _timeline?.Life != life)
            {
                throw Replaced();
            }

            if (_view is { } last && last.Number > number && last.Life == life)
            {
                return last; // a later reading was faster
            }

            hasFailedOver = Follow(timeline);
            long nowMs = time.NowMs();
            bool isSafe = IsDeclaredLossless && StandbySql.IsSynchronous(reading.Senders);
            _standbys.Take(reading, one => isSafe || IsNeverPromoted(one), beganMs / Patience, nowMs / Patience);
            _view = view = new View(number, nowMs, life, reading.Senders, _reign!, reading.Flushed)
            {
                Awaited = _standbys.Awaited,
                Confirmed = _standbys.Confirmed,
                NeedsNoWait = _standbys.NeedsNoWait,
                HasStandbys = !_standbys.IsEmpty,
                IgnoresAny = _standbys.IgnoresAny,
                Timeline = timeline,
            };
            Ended.TakeReading(view.Reign, view.Flushed, view.Confirmed, beganMs);
        }

        (hasFailedOver ? FailedOver : null)?.Invoke();
        return view;
    }

    private bool IsNeverPromoted(Receiver one) =>
        risks() is var accepted && (accepted.IsNeverPromoted(one.Name) || accepted.IsNeverPromoted(one.Slot));

    /// <summary>Returns true if this server was promoted in the place of the last one.</summary>
    private bool Follow(ServerTimeline now)
    {
        if (_reign is { Timeline: var same } && same.Term == now.Term)
        {
            return false;
        }

        Reign? before = _reign;
        before?.End = Succession.Of(before.Timeline, now, _standbys.Confirmed);
        (_reign, _standbys) = (new Reign(now), new StandbySet(database, sql.HowToGrant));
        return before?.End is not null;
    }

    /// <summary>The state after a reading. Readings are numbered when they begin.</summary>
    internal sealed record View(long Number, long AtMs, string Life, string Senders, Reign Reign, long Flushed)
    {
        /// <inheritdoc cref="StandbySet.Awaited"/>
        public long Awaited { get; init; }

        /// <inheritdoc cref="StandbySet.Confirmed"/>
        public long Confirmed { get; init; }

        /// <inheritdoc cref="StandbySet.NeedsNoWait"/>
        public bool NeedsNoWait { get; init; }

        public bool HasStandbys { get; init; }

        /// <inheritdoc cref="StandbySet.IgnoresAny"/>
        public bool IgnoresAny { get; init; }

        /// <summary>That of <see cref="Reign"/> may be from before a restart.</summary>
        public required ServerTimeline Timeline { get; init; }
    }
}
