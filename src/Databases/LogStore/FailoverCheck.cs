using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Lets a process that has run through a change of the store's origin vouch for the slots of other processes (ADR
/// 0030). If the new server has this process's last heartbeat, it was receiving from the old server at that time. The
/// new server is no clone, because this process's own connection has led to it. A further proof has to show that it
/// also has all later writes.
/// </summary>
internal sealed class FailoverCheck(SlotTable table, StoreSql sql, StoreReports reports)
{
    private readonly OidReservationWatch _oids = new();
    private volatile Reading? _last;
    private volatile string[] _followed = [];
    private volatile LosslessFailover? _lossless;
    private PrimaryHistory _history = PrimaryHistory.Empty;
    private long _timeline;
    private bool _wasInterrupted, _hadStandby;

    /// <summary>The operator has declared that a promoted server has all confirmed writes.</summary>
    public bool LosesNothing { get; set; }

    /// <summary>Called when the origin has changed. The identities of the databases may have changed too.</summary>
    public Action? Moved { get; set; }

    /// <summary>The server's timeline at the last heartbeat. It is 0 where that is not known.</summary>
    public long Timeline => Volatile.Read(ref _timeline);

    /// <summary>
    /// The last change of the timeline, if that change has lost nothing. It is set before <see cref="Timeline"/>
    /// changes.
    /// </summary>
    public LosslessFailover? Lossless => _lossless;

    /// <summary>True if the store has changed to this origin, and no heartbeat has checked that change yet.</summary>
    public bool IsPending(string origin) => _last is { } last && !Fingerprint.AreSame(last.Origin, origin);

    /// <summary>
    /// True for an earlier origin of this store. The store may lack writes, but is no clone of that origin.
    /// </summary>
    public bool HasFollowed(string origin) => Array.Exists(_followed, one => Fingerprint.AreSame(one, origin));

    /// <summary>Discards all proofs, because the store has lost writes.</summary>
    public void Forget() => (_last, _lossless, _followed) = (null, null, []);

    /// <summary>Records that the heartbeat's session has ended.</summary>
    public void Interrupted() => _wasInterrupted = true;

    /// <summary>Processes a heartbeat that has shown no lost write.</summary>
    /// <param name="rows">All rows, before the heartbeat.</param>
    /// <param name="own">The rows whose counters the heartbeat has raised.</param>
    /// <param name="cancel">Ends the wait.</param>
    public void OnHeartbeat(IReadOnlyList<SlotRow> rows, SlotRow[] own, CancellationToken cancel)
    {
        (string origin, bool wasInterrupted) = (table.Origin, _wasInterrupted);
        _wasInterrupted = false;
        if (_last is { } last && !Fingerprint.AreSame(last.Origin, origin))
        {
            long timeline = own.Length == 0 ? 0 : sql.TimelineOf(query => QueryText(query, cancel));
            bool hasLastBeat = last.Own.Any(old => own.Any(now => HasLastBeat(old, now)));
            if (hasLastBeat || (_hadStandby && last.Own.Any(old => own.Any(now => now.Mark == old.Mark))))
            {
                // An asynchronous standby may lack the last heartbeats (see RecentBeats). It then proves nothing.
                string? proof = hasLastBeat ? ProofOf(last, origin, timeline, wasInterrupted, cancel) : null;
                bool isNew = proof is not null && Timeline > 0 && timeline > Timeline;
                _lossless = isNew ? new LosslessFailover(Timeline, timeline) : _lossless;
                foreach (SlotRow row in rows.Where(row => proof is not null && IsOf(row, last.Origin)))
                {
                    table.SetOrigin(row, origin, isNew ? _lossless : null, cancel);
                }

                _followed = [.. _followed, last.Origin];
                reports.FailedOver(proof);
            }
            else
            {
                _followed = [];
            }

            Volatile.Write(ref _timeline, timeline);
            Moved?.Invoke();
        }
        else if (own.Length > 0 && _last is not { Own: [_, ..] })
        {
            Volatile.Write(ref _timeline, sql.TimelineOf(query => QueryText(query, cancel)));
        }

        ServerState server = table.Server;
        _last = new Reading(origin, own);
        _hadStandby |= table.HasAsynchronousStandby;
        _history = _history.With(
            new PrimaryReading(Timeline, server.IsSynchronous, server.StandbyNames) { Reserved = _oids.Of(server) });
        if (_oids.IsDue(server with { IsSynchronous = _history.WaitsForEveryStandby }, Timeline))
        {
            _oids.Take(QueryText(OidReservation.Query, cancel), Timeline);
        }
    }

    /// <summary>
    /// True if the row has the last heartbeat. It compares Beat minus Position, because each log write raises both, and
    /// must not hide a lost heartbeat.
    /// </summary>
    private static bool HasLastBeat(SlotRow old, SlotRow now) =>
        old.Mark == now.Mark && now.Beat - now.Position > old.Beat - old.Position;

    private static bool IsOf(SlotRow row, string origin) => row.IsUsable && Fingerprint.AreSame(row.Origin, origin)
        && row.Origin.All(c => char.IsAsciiHexDigit(c) || c == '-');

    /// <summary>Collects the facts about a server that has the last heartbeat. It stops at the first proof.</summary>
    private string? ProofOf(Reading last, string origin, long timeline, bool wasInterrupted, CancellationToken cancel)
    {
        Successor now = new(timeline, _history.Last);
        if (Judge(now) is { } proof)
        {
            return proof;
        }

        if (table.ReadOrigin(isHeartbeat: true, cancel) != origin)
        {
            return null; // the two connections lead to two servers
        }

        bool isSameServer = !wasInterrupted && table.IsDirect && Fingerprint.HaveOneMachine(last.Origin, origin);
        return Judge(now with { IsSameServer = isSameServer })
            ?? Judge(now with { HasReplayedShutdown = Timeline > 0 && sql.FollowsShutdown(Timeline, Query) })
            ?? Judge(now with
            {
                ContinuesReservation = now.Reached?.Reserved is { } reserved
                    && reserved.IsContinuedBy(Query(OidReservation.Query), table.Server.Started, timeline),
            });

        string? Judge(Successor facts) => FailoverRule.ProofOf(_history, facts, LosesNothing);

        string Query(string query) => QueryText(query, cancel);
    }

    /// <summary>
    /// Returns "" if the server rejects the query. Such a server has no proof, and must not fail every heartbeat.
    /// The server has just taken a heartbeat, so even a transient SQLSTATE is no sign of a standby.
    /// </summary>
    private string QueryText(string query, CancellationToken cancel)
    {
        try
        {
            return table.QueryText(query, isHeartbeat: true, cancel);
        }
        catch (IOException e) when (e.InnerException is DbException error
            && (DatabaseErrors.IsRejection(error) || !TransientErrors.IsTransient(e)))
        {
            Interrupted();
            return "";
        }
    }

    private sealed record Reading(string Origin, SlotRow[] Own);
}
