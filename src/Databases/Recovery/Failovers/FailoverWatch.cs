using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Applies the <see cref="FailoverRule"/> to the server of any PostgreSQL database. A position in the WAL takes the
/// place of the store's heartbeat. A promoted server that has replayed that position was receiving from the old primary
/// when the position was read.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class FailoverWatch(XaDialect dialect, TimeProvider time)
{
    /// <summary>The minimum time between two readings of the server, with and without a standby.</summary>
    private const int ReplicatedGapMs = 1_000, SingleGapMs = 20_000;

    /// <summary>The same for a server that has rejected every reading. It logs each attempt as an error.</summary>
    private const int RejectedGapMs = 600_000;

    /// <summary>
    /// The WAL position of the last reading may not have reached the standby. So the previous reading counts too, if it
    /// is at most this much older.
    /// </summary>
    private const int RecentMs = 5_000;

    private readonly SemaphoreSlim _readingLock = new(1);
    private readonly OidReservationWatch _oids = new();
    private volatile LosslessFailover[] _lossless = [];
    private volatile PrimaryHistory _history = PrimaryHistory.Empty;
    private volatile ServerLook? _last;
    private volatile bool _hadStandby, _isRejected;
    private long _dueMs, _started, _lastAtMs;
    private int _isAdvised;

    /// <summary>
    /// The last reading, if the server has ever had a standby. A primary that was just promoted has no standby yet.
    /// </summary>
    public ServerLook? Replicated => _hadStandby ? _last : null;

    /// <summary>True if the server has had several standbys, and its commits wait for only some of them.</summary>
    public bool WaitsForSomeStandbys => !_history.WaitsForEveryStandby
        && _last is { NamesStandbys: true } and ({ Standbys: > 1 } or { StandbyNames: [_], IsSynchronous: true });

    /// <summary>True if the server has rejected the last reading.</summary>
    public bool IsRejected => _isRejected;

    public bool IsDue => time.NowMs() >= Volatile.Read(ref _dueMs);

    /// <summary>The server's start time at the last attempt, or 0.</summary>
    public long Started => Volatile.Read(ref _started);

    /// <summary>Follows a timeline through the failovers that have lost nothing.</summary>
    public long Follow(long timeline) => _lossless.Aggregate(timeline, (at, next) => next.Covers(at) ? next.To : at);

    /// <summary>True only for the first caller, because all managers of the process share this watch.</summary>
    public bool TakeAdvice() => Interlocked.Exchange(ref _isAdvised, 1) == 0;

    /// <summary>
    /// Schedules the next reading. Call it before each attempt, so that a failing server is not queried more often.
    /// </summary>
    public void Postpone(long started)
    {
        Volatile.Write(ref _started, started);
        Volatile.Write(ref _dueMs, time.NowMs() + (_hadStandby ? ReplicatedGapMs : SingleGapMs));
    }

    /// <summary>Returns the proof if the server has just failed over without a loss, and otherwise null.</summary>
    public async Task<string?> LookAsync(DbConnection connection, bool isDeclared, CancellationToken cancel)
    {
        using SemaphoreLease turn = await _readingLock.EnterAsync(cancel).ConfigureAwait(false);
        ServerLook? now = await WalFunctions
            .UnlessRejectedAsync(connection, dialect.LookAsync(connection, cancel), cancel).ConfigureAwait(false);
        _isRejected = now is null;
        if (now is null)
        {
            if (_last is null)
            {
                Volatile.Write(ref _dueMs, time.NowMs() + RejectedGapMs);
            }

            return null;
        }

        string? proof = await ProofOfAsync(now, isDeclared, QueryAsync).ConfigureAwait(false);
        if (proof is not null)
        {
            _lossless = [.. _lossless, new(_last!.Life.Timeline, now.Life.Timeline)];
        }
        else if (_last is { } last && (last.System != now.System || last.Life.Timeline > now.Life.Timeline))
        {
            _lossless = []; // the timeline numbers will be reused
        }

        ServerState server = new(now.Started, now.IsSynchronous, false) { HasStandby = now.Standbys > 0 };
        RecordReading(now, _oids.Of(server));
        if (_oids.IsDue(server with { IsSynchronous = _history.WaitsForEveryStandby }, now.Life.Timeline))
        {
            _oids.Take(await QueryAsync(OidReservation.Query).ConfigureAwait(false), now.Life.Timeline);
        }

        return proof;

        async Task<string> QueryAsync(string query) => await WalFunctions.UnlessRejectedAsync(
            connection, Sql.ScalarAsync(connection, query, cancel), cancel).ConfigureAwait(false) as string ?? "";
    }

    private async Task<string?> ProofOfAsync(ServerLook now, bool isDeclared, Func<string, Task<string>> query)
    {
        if (_last is not { } last || last.System != now.System || now.Life.Timeline <= last.Life.Timeline)
        {
            return null;
        }

        Successor successor = new(now.Life.Timeline, _history.ReachedAt(now.Replayed));
        string? proof = FailoverRule.ProofOf(_history, successor, isDeclared);
        if (proof is not null || successor.Reached?.Reserved is not { } reserved)
        {
            return proof;
        }

        string assigned = await query(OidReservation.Query).ConfigureAwait(false);
        return FailoverRule.ProofOf(
            _history,
            successor with { ContinuesReservation = reserved.IsContinuedBy(assigned, now.Started, now.Life.Timeline) },
            isDeclared);
    }

    private void RecordReading(ServerLook now, OidReservation? reserved)
    {
        bool isSameLife = _last?.Life == now.Life;

        // A primary that has lost all its standbys confirms nothing more, as long as it waits for one.
        if (!isSameLife || now is not { NamesStandbys: true, Standbys: 0 })
        {
            PrimaryReading reading = new(now.Life.Timeline, now.IsSynchronous, now.StandbyNames)
            {
                Position = now.Position,
                Reserved = reserved,
            };
            _history = (_last?.System == now.System ? _history : PrimaryHistory.Empty)
                .With(reading, keepsLast: isSameLife && time.NowMs() - _lastAtMs <= RecentMs);
            (_last, _lastAtMs) = (now, time.NowMs());
        }

        _hadStandby |= now.Standbys > 0 || now.NamesStandbys;
        Postpone(now.Life.Started);
    }
}
