using System.Data.Common;
using Ccr.Client;
using Ccr.Client.Waits;
using Ccr.Databases.Contracts.Standbys;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Proofs;

/// <summary>
/// Writes the stamps of this process in one database, and their proofs on other servers (ADR 0046). While the standbys
/// are well, both are written in the background, and a proof names a stamp that precedes a commit. While one is left
/// out, a commit waits for a stamp that follows its write, and for the proof.
/// </summary>
internal sealed class ProofWriter
{
    private const int StampGapMs = 1_000;

    private readonly XaDatabase _database;
    private readonly ProofKeeper _keeper;
    private readonly SharedRun<Stamp?> _stamping;
    private readonly SharedRun<bool> _storing;
    private readonly Lock _lock = new();

    /// <summary>The last proof with a stamp and the last without one that each holder has stored.</summary>
    private readonly Dictionary<(XaDatabase Holder, bool IsUnstamped), CommitProof> _stored = [];
    private readonly Dictionary<(ushort, uint, bool), (CommitProof Proof, StampSeries? Series)> _own = [];

    private volatile Stamp? _last, _series;
    private (CommitProof? Stamped, CommitProof? Unstamped) _due;
    private long _stampAtMs, _provenNumber, _unstampedNumber;
    private uint _identity;
    private bool _isNeeded;

    public ProofWriter(XaDatabase database, ProofKeeper keeper)
    {
        (_database, _keeper, Subject) = (database, keeper, CommitProof.SubjectOf(database.Name));
        (_stamping, _storing) = (new(StampAsync), new(StoreAsync));
    }

    public ushort Subject { get; }

    /// <summary>The latest proof of each series of this process, also if no other server holds it.</summary>
    public CommitProof[] Own
    {
        get
        {
            lock (_lock)
            {
                return [.. _own.Values.Select(one => one.Proof)];
            }
        }
    }

    public Task Idle => Task.WhenAll(_stamping.Last, _storing.Last);

    private StandbyWatch Watch => _database.Standbys!;

    /// <summary>Call it before a write that is awaited. Returns a stamp that precedes the write, or null.</summary>
    public Stamp? Begin()
    {
        long now = _database.Time.NowMs();
        if (now >= Volatile.Read(ref _stampAtMs) && _keeper.HasOthers)
        {
            Volatile.Write(ref _stampAtMs, now + StampGapMs);
            _ = _stamping.NextAsync();
        }

        return _last;
    }

    /// <summary>Call it after the wait. Returns when the loss of the write would be found.</summary>
    /// <param name="connection">The connection that has written. If its server is gone, its driver throws.</param>
    /// <param name="write">The result of the wait.</param>
    /// <param name="before">The result of <see cref="Begin"/>. It says nothing about a write after a failover.</param>
    /// <param name="partners">The way to the other parts of the transaction, or null.</param>
    public ValueTask<Replication> EndAsync(
        DbConnection connection, Replication write, Stamp? before, ProofChannel? partners)
    {
        write = before?.Reign == (write.Reign ?? Watch.Latest?.Reign) ? write with { Before = before } : write;
        return write.LeavesOut ? new(CoverAsync(connection, write, partners)) : new(write);
    }

    /// <summary>
    /// A server that lacks the stamp also lacks this commit, so the stamp's proof cannot be a false alarm.
    /// </summary>
    public void Committed(Replication write)
    {
        if (write is { LeavesOut: false, Before: { } stamp } && stamp.Proof.Number > Volatile.Read(ref _provenNumber))
        {
            Add(stamp.Proof with { Kind = ProofKind.Settled }, stamp.Series);
            _ = _storing.NextAsync();
        }
    }

    private async Task<Replication> CoverAsync(DbConnection connection, Replication write, ProofChannel? partners)
    {
        Volatile.Write(ref _isNeeded, true);
        Volatile.Write(ref _stampAtMs, _database.Time.NowMs() + StampGapMs);
        Stamp? stamp = await _stamping.NextAsync().ConfigureAwait(false);
        if (stamp is null || Watch.Latest!.Reign != write.Reign)
        {
            // A proof without a stamp would make any failover look like a loss. So a write whose server has just
            // failed gets an unknown outcome instead, as after a failed wait.
            await Watch.SendersAsync(StandbyQuery.On(connection, CancellationToken.None)).ConfigureAwait(false);
            stamp = null;
        }

        CommitProof unstamped = UnstampedProof(write.Reign!.Timeline);
        CommitProof proof = Add(stamp?.Proof ?? unstamped, stamp?.Series);
        lock (_lock)
        {
            // A stamp also stands for the earlier writes that have got none.
            if (stamp?.Proof.Number > _unstampedNumber && _due.Unstamped is { } last && last.Series == unstamped.Series)
            {
                Settle(last, next: null);
            }
        }

        if (!await _storing.NextAsync().ConfigureAwait(false) && partners is not null)
        {
            await _keeper.Exchange.StoreAsync(partners, proof).ConfigureAwait(false);
        }

        return write with { After = stamp };
    }

    /// <summary>Takes a verdict on a proof of this process.</summary>
    /// <param name="proof">The proof.</param>
    /// <param name="next">What replaces it. Null if nothing does.</param>
    public void Settle(CommitProof proof, CommitProof? next)
    {
        lock (_lock)
        {
            if (_own.TryGetValue(proof.Series, out (CommitProof Proof, StampSeries? Series) own) && own.Proof == proof)
            {
                _own.Remove(proof.Series);
                _due = (_due.Stamped == proof ? next : _due.Stamped, _due.Unstamped == proof ? null : _due.Unstamped);
                if (next is { } settled)
                {
                    _own[proof.Series] = (settled, own.Series);
                }
            }
        }
    }

    /// <summary>The server has a series only up to this stamp. The list of commits then names the lost ones.</summary>
    public void Lost(CommitProof proof, long kept)
    {
        lock (_lock)
        {
            _own.GetValueOrDefault(proof.Series).Series?.Kept = kept;
        }
    }

    /// <summary>Writes the latest proofs again where a holder has failed to store them.</summary>
    public Task RepeatAsync() => _storing.NextAsync();

    private CommitProof Add(CommitProof proof, StampSeries? series)
    {
        lock (_lock)
        {
            bool isKnown = _own.TryGetValue(proof.Series, out (CommitProof Proof, StampSeries?) known);
            if (series is null)
            {
                // The first one dates the gap. It is written again, because another process may have deleted it.
                _unstampedNumber = proof.Number;
                _due.Unstamped = proof = isKnown ? known.Proof : proof;
                _stored.Keys.Where(key => key.IsUnstamped).ToList().ForEach(key => _stored.Remove(key));
            }
            else if (proof.Number > _provenNumber)
            {
                // A replica that was left out, and has gone since, may still lack the table.
                bool keepsIdentity = isKnown && proof.Kind == ProofKind.Settled;
                proof = keepsIdentity ? proof with { Identity = known.Proof.Identity } : proof;
                (_due.Stamped, _provenNumber) = (proof, proof.Number);
            }
            else
            {
                return proof;
            }

            _own[proof.Series] = (proof, series);
            return proof;
        }
    }

    private CommitProof UnstampedProof(ServerTimeline server) => new(
        Subject, CommitProof.WriterOf(server.Term), _database.Time.GetUtcNow().ToUnixTimeMilliseconds(),
        _keeper.ApplicationIdentity, ProofKind.Unstamped);

    private async Task<Stamp?> StampAsync()
    {
        bool isNeeded = Interlocked.Exchange(ref _isNeeded, false) || Watch.WhyLeftOut is not null;
        if (!isNeeded && await _keeper.HoldersOfAsync(_database, isNeeded).ConfigureAwait(false) is [])
        {
            return null;
        }

        Stamp? written = null;
        bool isDone = await _keeper.Tables.TryWriteAsync(_database, isNeeded, async (connection, limit) =>
        {
            written = await WriteAsync(connection, isNeeded, limit).ConfigureAwait(false);

            // The promotion of a standby that is not left out must not look like a loss.
            await (isNeeded ? Watch : null).AwaitIfAnyAsync(connection, limit).ConfigureAwait(false);
        }).ConfigureAwait(false);
        return isDone ? _last = written : null;
    }

    /// <summary>
    /// A new stamp must not hide that the server has lost the last one. So it then begins a new series.
    /// </summary>
    private async Task<Stamp> WriteAsync(DbConnection connection, bool isNeeded, CancellationToken limit)
    {
        IDecisionStore store = _database.Decider.Store;
        if (Watch.Latest is null)
        {
            await Watch.RefreshAsync(connection, limit).ConfigureAwait(false);
        }

        Reign reign = Watch.Latest!.Reign;
        (Stamp? last, _series) = (_series, null); // after an error, nobody knows which stamp the server has
        long number = Math.Max(_database.Time.GetUtcNow().ToUnixTimeMilliseconds(), (_last?.Proof.Number ?? 0) + 1);
        if (last is not null && StampOf(last.Series, last.Proof.Writer) is var next
            && await store.ReplaceKeyAsync(connection, last.Key, next.Key, limit).ConfigureAwait(false))
        {
            return _series = next;
        }

        if (last is not null)
        {
            _keeper.StampIsMissing(_database);
        }

        _identity = await ProofKeeper.IdentityAsync(_database, connection, limit).ConfigureAwait(false);
        Stamp first = StampOf(new StampSeries(), CommitProof.WriterOf($"{Guid.NewGuid()}"));
        await store.ChangeKeysAsync(connection, [first.Key], [], limit).ConfigureAwait(false);
        return _series = first;

        // A replica of MySQL that is left out may lack the table, and with it the database's identity.
        Stamp StampOf(StampSeries series, uint writer)
        {
            uint identity = isNeeded && !_database.Dialect.HasIdentity ? _keeper.ApplicationIdentity : _identity;
            CommitProof proof = new(Subject, writer, number, identity, ProofKind.Open);
            uint term = CommitProof.IdentityOf(reign.Timeline.Term);
            return new(series, proof, (proof with { Identity = term }).StampKey, reign);
        }
    }

    /// <summary>Returns true if another server holds the proofs that were due.</summary>
    private async Task<bool> StoreAsync()
    {
        CommitProof[] due;
        lock (_lock)
        {
            due = [.. new[] { _due.Stamped, _due.Unstamped }.OfType<CommitProof>()];
        }

        bool isNeeded = due.Any(one => one.Kind != ProofKind.Settled);
        XaDatabase[] holders = due is [] ? [] : await _keeper.HoldersOfAsync(_database, isNeeded).ConfigureAwait(false);
        return (await Task.WhenAll(holders.Select(one => StoreInAsync(one, due, isNeeded))).ConfigureAwait(false))
            .Contains(true);
    }

    private async Task<bool> StoreInAsync(XaDatabase holder, CommitProof[] due, bool isNeeded)
    {
        CommitProof[] added, replaced;
        bool isCovered;
        lock (_lock)
        {
            added = Array.FindAll(due, one => _stored.GetValueOrDefault(PlaceOf(one)) != one);
            replaced = [.. added.Where(one => one.Replaces(_stored.GetValueOrDefault(PlaceOf(one))))
                .Select(one => _stored[PlaceOf(one)])];
            isCovered = _due.Unstamped is null && _stored.ContainsKey((holder, true));
            replaced = isCovered ? [.. replaced, _stored[(holder, true)]] : replaced;
        }

        // A judge may have settled the earlier proof meanwhile.
        Guid[] deleted = [.. replaced.SelectMany(one => (CommitProof[])[one, one with { Kind = ProofKind.Settled }])
            .Except(added).Select(one => one.Key)];
        Guid[] names = added is [_, ..] && isNeeded && _database.IsTenant ? TenantNames.KeysOf(_database.Name) : [];
        if (!await _keeper.Tables.ChangeAsync(holder, [.. added.Select(one => one.Key), .. names], deleted, isNeeded)
            .ConfigureAwait(false))
        {
            return false;
        }

        lock (_lock)
        {
            Array.ForEach(added, one => _stored[PlaceOf(one)] = one);
            if (isCovered)
            {
                _stored.Remove((holder, true));
            }
        }

        return true;

        (XaDatabase, bool) PlaceOf(CommitProof proof) => (holder, proof.Kind == ProofKind.Unstamped);
    }
}
