using System.Collections.Concurrent;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Databases;

/// <summary>What all slots of a process share.</summary>
internal sealed record StoreParts(StoreDatabases Databases, SlotTable Table, Heartbeat Heartbeat, StoreReports Reports)
{
    /// <summary>The pause before a write is sent again.</summary>
    public int RetryMs { get; init; } = 200;

    /// <summary>Runs work that may block on another thread.</summary>
    public Action<Action> RunLater { get; init; } = work => _ = Task.Run(work);

    /// <summary>Free slots that a peer needs, with the mark that they had then.</summary>
    public ConcurrentDictionary<string, long> Wanted { get; } = new(StringComparer.Ordinal);
}

/// <summary>A slot of the database store that this process has taken, until it is released or lost.</summary>
internal sealed partial class SqlSlot : ISlot, ISharedSlot, IBatchStore, INodeState
{
    /// <summary>Enough for a statement that times out, a new connection, and the question what became of it.</summary>
    private const int CloseMs = 20_000;

    private readonly StoreParts _parts;
    private readonly SlotRow _taken;
    private readonly SocketDirectory _directory;
    private readonly ConcurrentDictionary<string, string> _state;
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _lock = new();
    private Action<string>? _stop;
    private volatile string? _lost;
    private volatile string _resources = "";
    private volatile string? _otherOwner;
    private volatile bool _isReleased, _isSettled;
    private long _position, _stored, _numbered, _beat;
    private int _isRefreshing, _isClosing;

    /// <summary>Reads the log. <see cref="BatchLog.WriteSnapshot"/> has to follow.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    public SqlSlot(StoreParts parts, SlotRow taken, IEnumerable<byte[]> batches, SocketDirectory directory)
    {
        (_parts, _taken, _directory) = (parts, taken, directory);
        (_position, _stored, _numbered, _beat) = (taken.Position, taken.Position, taken.Position, taken.Beat);
        _state = new ConcurrentDictionary<string, string>(taken.State, StringComparer.Ordinal);
        Log = new BatchLog(new ManagerIdentity(NodeName.Parse(taken.Node), taken.Log, taken.Epoch), batches, this);
    }

    public string Node => _taken.Node;

    public long Mark => _taken.Mark;

    /// <summary>The last batch that the store has confirmed.</summary>
    public long Position => Volatile.Read(ref _position);

    public BatchLog Log { get; }

    public bool IsLost => _lost is not null;

    public bool IsClosing => Volatile.Read(ref _isClosing) != 0;

    public NodeLayout Layout => _directory.Layout;

    public bool HasSocket => _directory.Exists;

    public bool HasLog => true;

    public INodeState State => this;

    public string Failure => _lost ?? $"The slot {Node} is released.";

    /// <summary>The program's databases. Of one that was not reached yet, the earlier owner knew more.</summary>
    public static Dictionary<string, string> ResourcesOf(StoreDatabases databases, SlotRow row) =>
        databases.Places.ToDictionary(
            one => one.Key,
            one => Fingerprint.IsKnown(one.Value) ? one.Value : row.Resources.GetValueOrDefault(one.Key, one.Value));

    public ManagerParts PartsOf(ManagerParts usual) => usual with { OpenLog = (_, _, _) => Log, Shared = this };

    public void OnLost(Action<string> stop)
    {
        lock (_lock)
        {
            _stop = stop;
            if (_lost is { } why)
            {
                stop(why);
            }
        }
    }

    public Task ConfirmOwnerAsync(CancellationToken cancel) => Task.Run(
        () => _parts.Table.TryConfirm(Node, Mark, cancel) ? true : throw new IOException(TakenOver), cancel);

    public void SawOtherOwner(string branch)
    {
        _otherOwner = branch;
        Lose($"The slot {Node} has had another owner, which prepared the branch {branch}.");
    }

    /// <summary>Takes what a heartbeat has read.</summary>
    /// <param name="row">The slot's row before that heartbeat, or null.</param>
    /// <param name="position"><see cref="Position"/> before that heartbeat.</param>
    public void Check(SlotRow? row, long position)
    {
        if (_isReleased || _lost is not null)
        {
            return;
        }

        if (row?.Mark != Mark)
        {
            LoseTo(row);
            return;
        }

        bool hasLostWrites = row.Beat < _beat || row.Position < position;
        if (hasLostWrites)
        {
            _parts.Heartbeat.SawOldCopy($"it has lost confirmed writes of {Node}");
        }

        _beat = row.Beat + 1;
        if ((hasLostWrites || !Fingerprint.AreSame(row.Origin, _parts.Table.Origin)
            || _resources != SlotRow.TextOf(ResourcesOf(_parts.Databases, _taken)))
            && Interlocked.Exchange(ref _isRefreshing, 1) == 0)
        {
            _parts.RunLater(Refresh);
        }
    }

    BatchFate IBatchStore.Write(ReadOnlyMemory<byte> batch, bool replaces)
    {
        if (_lost is not null)
        {
            return BatchFate.Rejected; // it was never sent
        }

        long number = ++_numbered;
        string resources = replaces ? SlotRow.TextOf(ResourcesOf(_parts.Databases, _taken)) : _resources;
        BatchWrite write = new(
            Node, Mark, _stored, number, Convert.ToHexString(batch.Span),
            !replaces ? null : $"first_position = {number}, origin = '{_parts.Table.Origin}', "
                + $"resources = '{resources}', state = '{SlotRow.TextOf(_state.ToArray())}'");
        do
        {
            try
            {
                if (TryWrite(write with { From = _stored }) is { } fate)
                {
                    _resources = resources;
                    return fate;
                }
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // It may be committed. The same statement is sent again, and the position keeps it from counting twice.
            }
        }
        while (!_closing.Token.WaitHandle.WaitOne(_parts.RetryMs));
        Lose($"The slot {Node} is closed, and the store did not confirm its last write.");
        return BatchFate.Unknown;
    }

    byte[]? INodeState.Read(string name) =>
        _state.TryGetValue(name, out string? value) ? Convert.FromBase64String(value) : null;

    void INodeState.Write(string name, ReadOnlySpan<byte> value)
    {
        _state[name] = Convert.ToBase64String(value);
        try
        {
            Log.WriteSnapshot();
        }
        catch (LogFailedException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    string INodeState.PlaceOf(string name) => $"'{name}' of the slot {Node}";

    public void BeginClose()
    {
        if (_parts.Heartbeat.Failure is not null)
        {
            _closing.Cancel();
        }
        else if (Interlocked.Exchange(ref _isClosing, 1) == 0)
        {
            _closing.CancelAfter(CloseMs);
        }
    }

    public void MarkSettled() => _isSettled = true;

    public void Dispose()
    {
        if (_isReleased)
        {
            return;
        }

        BeginClose();
        Log.Dispose();
        _isReleased = true;
        try
        {
            if (_otherOwner is { } branch && _parts.Table.TryDistrust(Node, Mark, SlotRow.OldCopy, _closing.Token))
            {
                _parts.Heartbeat.SawOldCopy($"it knows nothing of the owner that prepared the branch {branch}");
            }

            string status = _isSettled && _lost is null ? SlotRow.Free : SlotRow.Unfinished;
            _parts.Table.Release(Node, Mark, status, _closing.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // Its heartbeat stops, and so another process takes it over.
        }

        _parts.Heartbeat.Remove(this);
        _directory.Dispose();
        _closing.Cancel();
    }

    private string TakenOver =>
        $"Another replica has taken over the slot {Node}: this process was paused, or could not reach the store.";

    /// <summary>Null: it has to be sent again.</summary>
    private BatchFate? TryWrite(BatchWrite write)
    {
        if (_parts.Table.TryWrite(write, _closing.Token))
        {
            Volatile.Write(ref _position, _stored = write.To);
            return BatchFate.Written;
        }

        SlotRow? row = _parts.Table.Find(Node, _closing.Token);
        if (row?.Mark != Mark)
        {
            LoseTo(row);
            long? end = row?.Takeovers.FirstOrDefault(one => one.Mark == Mark)?.Position;
            return end == write.To ? BatchFate.Written : end == _position ? BatchFate.Rejected : BatchFate.Unknown;
        }

        // Nobody else has had the slot, so this process knows all that belongs in its log.
        if (row.Position < _stored)
        {
            _parts.Heartbeat.SawOldCopy($"it has lost confirmed writes of {Node}");
        }

        _stored = row.Position;
        return write.Snapshot is null ? BatchFate.NeedsSnapshot : null;
    }

    private void LoseTo(SlotRow? row)
    {
        if (_lost is null && (row is null || row.Epoch <= _taken.Epoch))
        {
            // A program that recreates its database before its first transaction has lost nothing.
            _parts.Heartbeat.SawOldCopy(row is null && _parts.Heartbeat.HasSeenNoWork
                ? null
                : $"it does not know that this process had taken the slot {Node}");
            Lose($"The store has lost the slot {Node}.");
        }

        Lose(TakenOver);
    }

    private void Lose(string why)
    {
        lock (_lock)
        {
            if (_lost is null)
            {
                _lost = why;
                _stop?.Invoke(why);
                _parts.Reports.Lost(why);
            }
        }
    }

    /// <summary>A snapshot restores what the store has lost, and vouches for the log in this copy of it.</summary>
    private void Refresh()
    {
        try
        {
            Log.WriteSnapshot();
        }
        catch (LogFailedException)
        {
            // The slot is lost or released, which has been reported.
        }

        Volatile.Write(ref _isRefreshing, 0);
    }
}
