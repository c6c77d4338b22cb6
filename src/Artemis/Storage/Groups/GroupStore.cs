namespace Ccr.Artemis;

/// <summary>
/// The durable state of a group: journal and segments, plus the in-memory image that the next checkpoint builds on. A
/// checkpoint server or a backup opens one at its start. Every change is durable when its call returns.
/// </summary>
internal sealed partial class GroupStore : IDisposable
{
    private const long JournalBytesMax = 1 << 20;
    internal const long ReservedBytes = 256L << 20;

    private readonly Lock _stateLock = new();
    private readonly Lock _writing = new();
    private readonly Lock _compacting = new();
    private readonly IStoreDirectory _directory;
    private readonly GroupJournal _journal;
    private readonly GroupState _state = new();
    private long _number;
    private int _holders;
    private int _keep;

    private GroupStore(IStoreDirectory directory, GroupJournal journal, SegmentStore segments, GroupSettings settings)
    {
        _directory = directory;
        _journal = journal;
        Segments = segments;
        Settings = settings;
        _keep = settings.Keep;
    }

    internal GroupSettings Settings { get; }

    internal SegmentStore Segments { get; }

    /// <summary>The image of the checkpoint that the program took last, or was restarted from; null: none.</summary>
    internal CheckpointImage? Live { get; private set; }

    /// <summary>Opens a group.</summary>
    /// <param name="folder">Of the journal.</param>
    /// <param name="segments">Of the segments.</param>
    /// <param name="settings">How much is kept.</param>
    internal static GroupStore Open(IStoreDirectory folder, IStoreDirectory segments, GroupSettings settings)
    {
        GroupJournal journal = GroupJournal.Open(folder, out IReadOnlyList<JournalRecord> records);
        GroupStore? store = null;
        try
        {
            store = new GroupStore(folder, journal, SegmentStore.Open(segments), settings);
            foreach (JournalRecord record in records)
            {
                store._state.Apply(record);
            }

            store.ReplayLog();
            store._number = Math.Max(store._state.LastNumber, store._state.Agreement?.Reserved ?? 0);
            store.Collect();
            store.EndDirectCommits();
            store.ShortenJournal();
            return store;
        }
        catch
        {
            store?.Segments.Dispose();
            journal.Dispose();
            throw;
        }
    }

    /// <summary>Looks at the state; what it gives stays as it is.</summary>
    internal T Read<T>(Func<GroupState, T> read)
    {
        lock (_stateLock)
        {
            return read(_state);
        }
    }

    /// <summary>Writes records down; they are durable when it returns.</summary>
    internal void Append(params ReadOnlySpan<JournalRecord> records)
    {
        lock (_stateLock)
        {
            if (records is [StoredCheckpoint, ..])
            {
                Segments.MoveToFiles(_unlogged);
                _unlogged.Clear();
            }

            _journal.Append([.. _onlyInLog, .. records]);
            _onlyInLog.Clear();
            foreach (JournalRecord record in records)
            {
                _state.Apply(record);
            }
        }
    }

    /// <summary>A number for a checkpoint that is about to be taken: higher than all before.</summary>
    internal long NextNumber() => Interlocked.Increment(ref _number);

    /// <summary>What the process took last is lost: the next checkpoint builds on nothing.</summary>
    internal void Forget() => Live = null;

    /// <summary>The program runs on from a checkpoint: the next one builds on that. After null it is full.</summary>
    internal void Continue(CheckpointImage? image) => Live = image;

    /// <summary>
    /// Stores a checkpoint that was taken. It is a link of the chain from now on; nothing is prepared: the record has
    /// to be noted together with what is.
    /// </summary>
    /// <exception cref="StoreFullException">It does not fit, even if it alone is kept beside the last.</exception>
    internal StoredCheckpoint Store(CapturedCheckpoint checkpoint)
    {
        try
        {
            StoredCheckpoint stored = WriteOrCompact(checkpoint);
            HasNoRoom = false;
            return stored;
        }
        catch (IOException e) when (StoreFullException.Means(e))
        {
            HasNoRoom = e is not StoreFullException || Settings.SpaceLimitOctets == 0;
            throw;
        }
    }

    private StoredCheckpoint WriteOrCompact(CapturedCheckpoint checkpoint)
    {
        try
        {
            return Write(checkpoint);
        }
        catch (IOException e) when (StoreFullException.Means(e) && Settings.Keep > 1)
        {
            CompactToLast();
            return Write(checkpoint);
        }
    }

    private StoredCheckpoint Write(CapturedCheckpoint checkpoint)
    {
        long room = RoomFor(checkpoint.BytesMax);
        lock (_writing)
        {
            bool isBuffered = BuffersSegments && checkpoint.BytesMax <= HalfBytes / 2;
            using SegmentDraft draft = Segments.Begin(room, isBuffered ? _lastBufferBytes : 0);
            draft.SharesBodies = Segments.IsWorthSearching(checkpoint.BytesMax);
            CheckpointImage? before = checkpoint.IsFull ? null : checkpoint.Before ?? Live;
            checkpoint.Fill(draft, before);
            long previous = before?.Number ?? 0;
            (SegmentFile file, SegmentMetadata parts) =
                draft.Finish(SegmentKind.Increment, checkpoint.Number, previous, checkpoint.Head);
            Segments.Add(file, draft.Fresh);
            NoteUnlogged(file);
            CheckpointImage live = before ?? new CheckpointImage();
            live.Apply(parts);
            Live = live;
            return new StoredCheckpoint(
                checkpoint.Number, previous,
                checkpoint.Figures with { StoredOctets = file.Length, IsFull = previous == 0 });
        }
    }

    /// <summary>True if the disk has no room for another checkpoint.</summary>
    internal bool IsDiskFull =>
        Segments.Folder.Free <= JacketProtocol.PageBytes + (Settings.SpaceLimitOctets == 0 ? ReservedBytes : 0);

    /// <summary>True if the last checkpoint did not fit on the disk. A limit of the group does not count.</summary>
    internal bool HasNoRoom { get; private set; }

    /// <summary>True when compaction is worth its while.</summary>
    internal bool IsCompactionDue => FoldTarget(always: false) is not null;

    /// <summary>
    /// Folds the oldest kept checkpoint into a base where its chain is long, and removes what nobody needs.
    /// </summary>
    internal void Compact(bool always = false)
    {
        lock (_compacting)
        {
            if (_holders > 0)
            {
                return;
            }

            if (FoldTarget(always) is { } number)
            {
                Compaction.Fold(this, number);
            }

            Collect();
            ShortenJournal();
        }
    }

    /// <summary>No segment is compacted or removed until the result is disposed of.</summary>
    internal IDisposable SuspendCompaction()
    {
        lock (_compacting)
        {
            _holders++;
            return new Holder(this);
        }
    }

    /// <summary>The checkpoints that have to stay.</summary>
    internal IReadOnlySet<long> Kept() => Read(state => Retention.Kept(state, _keep));

    /// <summary>
    /// The checkpoints that the program can be brought back to, by their numbers, with their times by its clock.
    /// </summary>
    internal (long Number, long AtNs)[] Restartable()
    {
        long[] numbers = Read(state => state.Checkpoints
            .Where(c => c.Status is CheckpointStatus.Committed or CheckpointStatus.Ready)
            .Select(c => c.Number).ToArray());
        return [.. numbers.Select(Segments.Of).OfType<SegmentFile>()
            .Select(file => (file.Footer.Number, file.ProgramTimeNs))];
    }

    public void Dispose()
    {
        // A fold that is under way ends first.
        lock (_compacting)
        {
            CloseLog();
            Segments.Dispose();
            _journal.Dispose();
        }
    }

    /// <summary>The checkpoint to fold, or null.</summary>
    internal long? FoldTarget(bool always) => Read(
        state => Retention.FoldTarget(state, Segments, Settings with { Keep = _keep }, always));

    /// <summary>Where there is no room for more, the last committed checkpoint is kept, and no earlier one.</summary>
    private void CompactToLast()
    {
        lock (_compacting)
        {
            try
            {
                _keep = 1;
                Compact(always: true);
            }
            finally
            {
                _keep = Settings.Keep;
            }
        }
    }

    private long RoomFor(long bytesMax)
    {
        long room = Room();
        if (room < bytesMax)
        {
            Compact(always: true);
            room = Room();
        }

        return room > JacketProtocol.PageBytes ? room : throw new StoreFullException(
            Settings.SpaceLimitOctets > 0
                ? $"the group's segments use {Segments.BytesOnDisk} of at most {Settings.SpaceLimitOctets} bytes"
                : $"the disk has {Segments.Folder.Free} bytes left");
    }

    /// <summary>Without a limit of its own a group leaves something of the disk to everybody else.</summary>
    private long Room()
    {
        long free = Segments.Folder.Free - ReservedBytes;
        return Settings.SpaceLimitOctets == 0
            ? free
            : Math.Min(free + ReservedBytes, Settings.SpaceLimitOctets - Segments.BytesOnDisk - LogBytes);
    }

    /// <summary>Removes segments that no kept checkpoint needs. The journal says so first.</summary>
    private void Collect()
    {
        lock (_writing)
        {
            // What was stored a moment ago is not in the journal yet.
            IEnumerable<long> live = Live is { Number: > 0 } image ? [image.Number] : [];
            if (Retention.Needed([.. Kept(), .. live], Segments) is not { } needed)
            {
                return; // a kept checkpoint is damaged: nothing is thrown away that might help
            }

            long[] numbers = Read(
                state => state.Checkpoints.Select(c => c.Number).Where(n => !needed.Numbers.Contains(n)).ToArray());
            if (numbers.Length > 0)
            {
                Append(new CheckpointsDropped(numbers));
            }

            needed.Ids.UnionWith(_pinned);
            needed.Ids.UnionWith(_sending);
            long[] ids = [.. Segments.All.Select(file => file.Footer.Id).Where(id => !needed.Ids.Contains(id))];
            if (ids.Length > 0)
            {
                Segments.Remove(ids);
            }
        }
    }

    private void ShortenJournal()
    {
        if (_journal.Length > JournalBytesMax)
        {
            lock (_stateLock)
            {
                _journal.Rewrite(_state.ToRecords());
                _onlyInLog.Clear();
            }
        }
    }

    private sealed class Holder(GroupStore store) : IDisposable
    {
        public void Dispose()
        {
            lock (store._compacting)
            {
                store._holders--;
            }
        }
    }
}
