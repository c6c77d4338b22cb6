using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>
/// Tracks which copy of the database this process uses, and whose messages it may send (ADR 0034). A new server that
/// has this process's last heartbeat is the successor of the old server. Such a server is neither a clone nor an old
/// backup.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class OutboxOrigin(MessageDatabase database, OutboxTable table, ILogger logger)
{
    /// <summary>How long an origin is cached. Behind a pooler the server can change without a new connection.</summary>
    private static readonly TimeSpan CacheDuration = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan BeatInterval = TimeSpan.FromSeconds(6);

    private readonly OutboxServers _servers = new(table, database.Kind.Store!);
    private readonly SemaphoreSlim _oneAtATime = new(1);
    private readonly ConcurrentDictionary<string, bool> _logged = [];
    private volatile string? _current;
    private volatile string _last = "";
    private volatile DeletedKeys _deleted = new(0);

    /// <summary>The last heartbeat, and the one that a successor must have.</summary>
    private (string Origin, long Time, long Kept)? _beat;
    private long _readAt, _beatAt;
    private int _opened;

    public bool IsBeatDue => _current is not null && database.Time.GetElapsedTime(_beatAt) >= BeatInterval;

    /// <summary>
    /// The deleted keys of the current origin. Empty while a new connection may lead to another origin.
    /// </summary>
    public DeletedKeys Deleted => _current is not null && _opened == database.Opened ? _deleted : new(0);

    /// <summary>The origin for a new message. The first call may create the tables.</summary>
    public async ValueTask<string> ProvideAsync(CancellationToken cancel) => _current
        ?? (await database.UseDetachedAsync(connection => ReadAsync(connection, isNeeded: true, cancel), cancel)
            .ConfigureAwait(false))!;

    /// <summary>Makes the next use check the tables and read the origin again.</summary>
    public void Forget() => _current = null;

    /// <summary>
    /// Returns false while there are no tables. Once they are found, it queries again only after a new connection.
    /// </summary>
    public async Task<bool> ExistsAsync(DbConnection connection, CancellationToken cancel) =>
        (_current is not null && _opened == database.Opened)
        || await ReadAsync(connection, isNeeded: false, cancel).ConfigureAwait(false) is not null;

    /// <summary>
    /// Reads the origin again if the cached value has expired, or after a new connection. The connection must have no
    /// transaction.
    /// </summary>
    public Task RenewAsync(DbConnection connection, CancellationToken cancel) =>
        _opened == database.Opened && database.Time.GetElapsedTime(_readAt) < CacheDuration
            ? Task.CompletedTask
            : ReadAsync(connection, isNeeded: false, cancel);

    /// <summary>Writes the heartbeat, with a recent time of the server.</summary>
    public async Task BeatAsync(DbConnection connection, long nowMs, CancellationToken cancel)
    {
        using SemaphoreLease turn = await _oneAtATime.EnterAsync(cancel).ConfigureAwait(false);
        _beatAt = database.Time.GetTimestamp();
        if (_beat is (string origin, long last, long kept) && Math.Max(nowMs, last + 1) is var next
            && await _servers.TryBeatAsync(connection, origin, kept, next, cancel).ConfigureAwait(false))
        {
            // A heartbeat waits for no asynchronous standby, so a failover may lose the last one (ADR 0046).
            _beat = (origin, next, database.Application.Standbys is { IsAsynchronous: true } ? last : next);
        }
        else
        {
            (_beat, _current) = (null, null); // this is an older copy
        }
    }

    /// <summary>Returns those of the origins whose messages must not be sent from here.</summary>
    public async Task<HashSet<string>> HeldAsync(
        DbConnection connection, IEnumerable<string> origins, CancellationToken cancel)
    {
        string current = _last;
        HashSet<string> held = [.. origins.Distinct().Where(one => OutboxServer.IsHeld(one, current, []))];
        if (held.Count > 0)
        {
            List<OutboxServer> servers = await _servers.ListAsync(connection, cancel).ConfigureAwait(false);
            held.RemoveWhere(one => !OutboxServer.IsHeld(one, current, servers));
        }

        if (held.Any(one => _logged.TryAdd(one, true)))
        {
            MessagingLog.MessagesHeld(logger, database.Name);
        }

        return held;
    }

    private async Task<string?> ReadAsync(DbConnection connection, bool isNeeded, CancellationToken cancel)
    {
        using SemaphoreLease turn = await _oneAtATime.EnterAsync(cancel).ConfigureAwait(false);
        try
        {
            (MessageTables tables, int opened) = (database.Statements.OutboxTables, database.Opened);
            if (_current is not null)
            {
                if (isNeeded)
                {
                    return _current; // another transaction was first
                }

                await tables.CheckVersionAsync(connection, cancel).ConfigureAwait(false);
            }
            else if (await tables.ProvideAsync(connection, isNeeded, cancel).ConfigureAwait(false))
            {
                await _servers.AddAsync(connection, "", cancel).ConfigureAwait(false);
            }
            else
            {
                return null;
            }

            string origin = await _servers.ReadOriginAsync(connection, database.Address, cancel).ConfigureAwait(false);
            if (_beat?.Origin != origin)
            {
                _deleted = new(long.TryParse(_servers.Start, CultureInfo.InvariantCulture, out long start) ? start : 0);
                await MoveAsync(connection, origin, cancel).ConfigureAwait(false);
            }

            (_opened, _readAt) = (opened, database.Time.GetTimestamp());
            return _current = _last = origin;
        }
        catch (InvalidOperationException)
        {
            _current = null; // no message may be added to tables of another version
            throw;
        }
    }

    private async Task MoveAsync(DbConnection connection, string origin, CancellationToken cancel)
    {
        if (_beat is (string old, _, long kept)
            && await _servers.ListAsync(connection, cancel).ConfigureAwait(false) is var servers
            && servers.Exists(one => one.Origin == old && one.Beat >= kept))
        {
            foreach (OutboxServer server in servers.Where(one => !OutboxServer.IsHeld(one.Origin, old, servers)))
            {
                await _servers.SetSuccessorAsync(connection, server.Origin, origin, cancel).ConfigureAwait(false);
            }

            if (!Fingerprint.AreSame(old, origin))
            {
                MessagingLog.OutboxMoved(logger, database.Name);
            }
        }

        await _servers.KeepOriginAsync(connection, cancel).ConfigureAwait(false);
        await _servers.AddAsync(connection, origin, cancel).ConfigureAwait(false);
        long nowMs = (await table.PollAsync(connection, cancel).ConfigureAwait(false)).NowMs;
        await _servers.TryBeatAsync(connection, origin, 0, nowMs, cancel).ConfigureAwait(false);
        (_beat, _beatAt) = ((origin, nowMs, nowMs), database.Time.GetTimestamp());

        // No earlier heartbeat can stand in for the first one.
        await database.Application.Standbys.AwaitIfAnyAsync(connection, cancel).ConfigureAwait(false);
    }
}
