using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Databases.LogStore;
using Ccr.Databases.Recovery;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A slot of the database store that this process has taken, until it is released or lost.</summary>
internal sealed class SqlSlot : SharedSlot, IDatabaseSlot
{
    /// <summary>
    /// How long closing may take. It covers a statement that times out, a new connection, and the query for that
    /// statement's outcome.
    /// </summary>
    private const int CloseMs = 20_000;

    private readonly SqlSlotStore _store;
    private readonly SlotRow _taken;
    private readonly SocketDirectory _directory;
    private readonly ConcurrentDictionary<string, string> _state;
    private readonly BatchReservation _reservation;
    private readonly RecentBeats _beats;
    private readonly Deadline _closing;
    private volatile string _resources = "";
    private volatile string? _otherOwner;
    private volatile IReadOnlyList<DatabaseDefinition>? _listed;
    private long _position, _stored, _numbered, _checked;
    private int _isClosing;

    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    public SqlSlot(SqlSlotStore store, SlotRow taken, IEnumerable<byte[]> batches, bool isOwn)
        : base(store, taken.Identity, batches)
    {
        (_store, _taken, _directory) = (store, taken, store.DirectoryOf(isOwn));
        (_position, _stored, _numbered) = (taken.Position, taken.Position, taken.Position);
        _beats = new RecentBeats(taken.Beat, taken.Origin);
        _reservation = new BatchReservation(store.Table, store.Databases.StoreSql);
        _closing = new Deadline(Timeout.InfiniteTimeSpan, store.Databases.Time);
        _state = new ConcurrentDictionary<string, string>(taken.State, StringComparer.Ordinal);
        _state[ReplicaReport.StateName] = Convert.ToBase64String(ReplicaReport.Own(store.Databases.Tag, []).Encode());
    }

    public long Mark => _taken.Mark;

    /// <summary>The last batch that the store has confirmed.</summary>
    public long Position => Volatile.Read(ref _position);

    /// <inheritdoc cref="BatchReservation.LastFilled"/>
    public long LastFilled => _reservation.LastFilled;

    public bool IsClosing => Volatile.Read(ref _isClosing) != 0;

    /// <summary>
    /// The program's databases by their names in the slot. Null if the program has all of them under the same names.
    /// </summary>
    public IReadOnlyDictionary<string, DatabaseDefinition>? Found { get; init; }

    /// <summary>
    /// The slot was free when it was taken. So nothing was left in the databases that this program lacks.
    /// </summary>
    public bool WasFree { get; init; }

    public bool IsJustTaken { get; init; }

    /// <summary>A failover from before this process took the slot.</summary>
    public LosslessFailover? Inherited { get; init; }

    public bool IsOfOtherProgram => Found is not null;

    public override bool LacksDatabases => Found?.Count < _taken.Resources.Count;

    public override NodeLayout Layout => _directory.Layout;

    public override bool HasSocket => _directory.Exists;

    public override Task ConfirmOwnerAsync(CancellationToken cancel) => Task.Run(
        () => _store.Table.TryConfirm(Node, Mark, cancel) ? true : throw new IOException(TakenOver), cancel);

    public override void SawOtherOwner(string branch)
    {
        _otherOwner = branch;
        Lose(SlotLossKind.OtherOwner, branch);
    }

    /// <summary>Checks the row that a heartbeat has read for a takeover and for lost writes.</summary>
    /// <param name="row">The slot's row before that heartbeat, or null.</param>
    /// <param name="position"><see cref="Position"/> before that heartbeat.</param>
    /// <param name="filled"><see cref="LastFilled"/> before that heartbeat.</param>
    /// <param name="cancel">Ends the wait.</param>
    public void Check(SlotRow? row, long position, long filled, CancellationToken cancel)
    {
        if (IsReleased || IsLost)
        {
            return;
        }

        if (row?.Mark != Mark)
        {
            LoseTo(row);
            return;
        }

        // Each batch is checked only once. A store that loses the batch later also loses this heartbeat.
        bool hasStandby = _store.Table.HasAsynchronousStandby;
        bool hasLostWrites = !_beats.TryAdd(row.Beat, _store.Table.Origin, hasStandby) || row.Position < position
            || (filled > _checked && _store.Table.IsEmpty(Node, filled, cancel));
        _checked = filled;
        if (hasLostWrites)
        {
            _store.Heartbeat.SawOldCopy($"it has lost confirmed writes of {Node}");
        }

        if (hasLostWrites || !Fingerprint.AreSame(row.Origin, _store.Table.Origin)
            || _resources != Resources
            || (Found is null && _state.GetValueOrDefault(DirectDatabases.StateName) != _store.Databases.Direct))
        {
            RewriteLater(_store.RunLater);
        }
    }

    public override BatchFate Write(ReadOnlyMemory<byte> batch, bool replaces)
    {
        if (IsLost)
        {
            return BatchFate.Rejected; // it was never sent
        }

        if (replaces && Found is null)
        {
            _state[DatabaseNames.StateName] = _store.Databases.NamesFor(_listed);
            _state[DirectDatabases.StateName] = _store.Databases.Direct;
            _state[OnePhaseNames.StateName] = OnePhaseNames.Encode(
                _store.Databases.Catalog.Options.OnePhase.Where(one => !one.IsReadOnly).Select(one => one.Name));
        }

        long fills = replaces ? 0 : _reservation.Next;
        int reserves = replaces || fills > 0 ? 0 : _reservation.CountToReserve(_closing.Token);
        long number = _numbered += fills > 0 ? 0 : 1 + reserves;
        string resources = replaces ? Resources : _resources;
        BatchWrite write = new(
            Node, Mark, _stored, number, batch,
            !replaces ? null : $"first_position = {number}, origin = '{_store.Table.Origin}', "
                + $"resources = '{resources}', state = {StoreSql.StateParameter}")
        {
            State = replaces ? SlotRow.TextOf(_state.ToArray()) : null,
            Fills = fills,
            Reserves = reserves,
        };
        bool wasSent = false;
        do
        {
            try
            {
                if (TryWrite(write with { From = _stored, Follows = LastFilled }, wasSent) is { } outcome)
                {
                    _resources = resources;
                    return outcome;
                }
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // The write may be committed. The same statement is sent again, and the position keeps it from counting
                // twice.
                wasSent = true;
            }
        }
        while (!_closing.Token.WaitHandle.WaitOne(_store.RetryMs));
        Lose(SlotLossKind.WriteUnconfirmed);
        return BatchFate.Unknown;
    }

    public override byte[]? Read(string name) =>
        _state.TryGetValue(name, out string? value) ? Convert.FromBase64String(value) : null;

    public override void Write(string name, ReadOnlySpan<byte> value)
    {
        _state[name] = Convert.ToBase64String(value);
        if (!TryWriteSnapshot())
        {
            throw new IOException(Failure);
        }
    }

    public override byte[]? ReadStateOf(NodeName node, string name)
    {
        try
        {
            return _store.Table.Find(node.Value, _closing.Token) is { } row && _store.WasWrittenHere(row)
                && row.State.GetValueOrDefault(name) is { } value
                ? Convert.FromBase64String(value)
                : null;
        }
        catch (Exception e) when (e is OperationCanceledException or FormatException)
        {
            throw new IOException(e.Message, e);
        }
    }

    public bool TakesOrders => true;

    public IStoreLineage? Lineage =>
        _store.Databases.StoreDialect.NamesAtPrepare ? new StoreLineage(_store, Log.Self) : null;

    public (long Timeline, bool MayChange) FollowFailovers(DatabaseRegistry registry, string database, long timeline)
    {
        if (!_store.Databases.IsOnServerOfStore(registry, database))
        {
            return (timeline, false);
        }

        (long seen, LosslessFailover? own) = (_store.Heartbeat.Failover.Timeline, _store.Heartbeat.Failover.Lossless);
        timeline = Inherited?.Covers(timeline) == true ? Inherited.To : timeline;
        timeline = own?.Covers(timeline) == true ? own.To : timeline;
        return (timeline, seen == timeline);
    }

    public bool IsDeclaredLossless(DatabaseRegistry registry, string database) =>
        _store.Heartbeat.Failover.LosesNothing && _store.Databases.IsOnServerOfStore(registry, database);

    public DatabaseRegistry OpenRegistry(DatabasesOptions options) => Found is null
        ? DatabaseRegistry.Open(this, options, listed => _listed = listed)
        : DatabaseRegistry.Open(this, Found);

    public override string PlaceOf(string name) => $"'{name}' of the slot {Node}";

    public override void BeginClose()
    {
        if (_store.Heartbeat.Failure is not null)
        {
            _closing.Cancel();
        }
        else if (Interlocked.Exchange(ref _isClosing, 1) == 0)
        {
            _closing.Restart(TimeSpan.FromMilliseconds(CloseMs));
        }
    }

    /// <summary>Makes the slot's writes fail instead of waiting for the store.</summary>
    public void StopWaiting() => _closing.Cancel();

    protected override void ReportLoss(string why) => _store.Reports.Lost(why);

    protected override void Release(bool isFree)
    {
        if (LacksDatabases)
        {
            isFree &= WasFree;
            _store.HeldPartly(_taken, Found!.Count);
        }

        try
        {
            if (_otherOwner is { } branch && _store.Table.TryDistrust(Node, Mark, SlotRow.OldCopy, _closing.Token))
            {
                _store.Heartbeat.SawOldCopy($"it knows nothing of the owner that prepared the branch {branch}");
            }

            _state.TryRemove(ReplicaReport.StateName, out _); // a free slot has no owner to report on
            if (isFree)
            {
                _state[FinishedSlots.StateName] = FinishedSlots.NoteOf(Log.Self);
            }

            _store.Table.Release(
                Node, Mark, isFree ? SlotRow.Free : SlotRow.Unfinished, _closing.Token,
                isFree ? SlotRow.TextOf(_state.ToArray()) : null);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The slot's heartbeat stops, so another process takes the slot over.
        }

        _store.Heartbeat.Remove(this);
        _directory.Dispose();
        _closing.Cancel();
    }

    private string Resources =>
        SlotRow.TextOf(Found is null ? _store.Databases.PlacesFor(_taken, _listed) : _taken.Resources);

    private string TakenOver => new SlotLoss(SlotLossKind.TakenOver, Node).Text;

    /// <summary>Returns the outcome of a write, or null if the write has to be sent again.</summary>
    private BatchFate? TryWrite(BatchWrite write, bool wasSent)
    {
        if (_store.Table.TryWrite(write, _closing.Token))
        {
            Volatile.Write(ref _position, _stored = write.To);
            _reservation.Written(write);
            return BatchFate.Written;
        }

        SlotRow? row = _store.Table.Find(Node, _closing.Token);
        if (row?.Mark != Mark)
        {
            LoseTo(row);
            if (write.Fills > 0)
            {
                // The takeover has recorded the end of the reservation, which does not show whether this batch was
                // written.
                return wasSent ? BatchFate.Unknown : BatchFate.Rejected;
            }

            long? end = row?.Takeovers.FirstOrDefault(one => one.Mark == Mark)?.Position;
            return end == write.To ? BatchFate.Written : end == _position ? BatchFate.Rejected : BatchFate.Unknown;
        }

        // Nobody else has had the slot, so this process knows all that belongs in its log.
        if (row.Position < _stored || write.Follows > 0)
        {
            _store.Heartbeat.SawOldCopy($"it has lost confirmed writes of {Node}");
        }

        _stored = row.Position;
        _reservation.Forget();
        return write.Snapshot is null ? BatchFate.NeedsSnapshot : null;
    }

    /// <summary>
    /// True if only commits of databases are unfinished. The log learns of a transaction's end a moment after the
    /// caller does, and the caller may empty the store in between.
    /// </summary>
    private bool HasOnlyCommitsOfDatabases() => !Log.HasUnfinished || Log.StoredTransactions()
        ?.All(one => SlotRetirement.ConcernsOnlyDatabases(one, _store.Databases.Places)) == true;

    private void LoseTo(SlotRow? row)
    {
        if (!IsLost && (row is null || row.Epoch <= _taken.Epoch))
        {
            // Tests empty or recreate their database. A scan still reports any branch of a log that is gone.
            bool isGone = row?.Log != _taken.Log;
            _store.Heartbeat.SawOldCopy(isGone && _store.Heartbeat.HasSeenNoOrphan && HasOnlyCommitsOfDatabases()
                ? null
                : $"it does not know that this process had taken the slot {Node}");
            Lose(SlotLossKind.Vanished);
        }

        Lose(SlotLossKind.TakenOver);
    }
}
