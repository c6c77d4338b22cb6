using Ccr.AtomicActions.Contract;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>A slot that another process can take over while its manager still runs. A store adds its fence.</summary>
internal abstract class SharedSlot : ISlot, IBatchStore, ILogHome
{
    /// <summary>
    /// How many takeovers a slot remembers. An owner that sleeps through more cannot learn the outcome of its last
    /// batch.
    /// </summary>
    public const int TakeoversKept = 16;

    private readonly ISlotStore _store;
    private readonly Lock _losing = new();
    private Action<string>? _stop;
    private volatile SlotLoss? _loss;
    private volatile bool _isSettled;
    private int _isRewriting, _isReleased;

    /// <summary>Reads the log. <see cref="TryWriteSnapshot"/> has to follow.</summary>
    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    protected SharedSlot(ISlotStore store, ManagerIdentity self, IEnumerable<byte[]> batches) =>
        (_store, Log) = (store, new BatchLog(self, batches, this));

    public BatchLog Log { get; }

    public string Node => Log.Self.Node.Value;

    public abstract NodeLayout Layout { get; }

    public abstract bool HasSocket { get; }

    public bool HasUncheckedLog => false;

    public virtual bool LacksDatabases => false;

    public SlotLoss? Loss => _loss;

    public bool IsLost => _loss is not null;

    public string Failure =>
        _loss is { } loss ? loss.Text : WriteFailure?.Message ?? $"The slot {Node} is released.";

    /// <summary>Why a write is waiting, where the store knows.</summary>
    public virtual IOException? WriteFailure => null;

    public bool HasLocalLog => false;

    public bool IsSupervised => true;

    public bool HasUnfinished => Log.HasUnfinished;

    public bool ExpectsPeers => Membership is not null;

    public virtual IMembership? Membership => null;

    public IEnumerable<ManagerIdentity> Owners => _store.Seen
        .Where(one => one is { IsTrusted: true, Status: SlotStatus.Taken or SlotStatus.Overdue } && one.Node != Node)
        .Select(one => one.Identity);

    protected bool IsReleased => Volatile.Read(ref _isReleased) != 0;

    public abstract BatchFate Write(ReadOnlyMemory<byte> batch, bool replaces);

    public abstract byte[]? Read(string name);

    public abstract void Write(string name, ReadOnlySpan<byte> value);

    public abstract string PlaceOf(string name);

    public abstract byte[]? ReadStateOf(NodeName node, string name);

    public abstract Task ConfirmOwnerAsync(CancellationToken cancel);

    public abstract void SawOtherOwner(string branch);

    public abstract void BeginClose();

    public void AskForOwner(NodeName node) => _store.AskForOwner(node.Value);

    public ManagerIdentity? FinishedStartOf(NodeName node) => _store.FinishedStartOf(node.Value);

    public bool HasSettled(NodeName node, uint epoch) => _store.Seen.Any(
        one => one.Status == SlotStatus.Free && one.Identity.Node == node && one.Identity.Epoch >= epoch);

    public ManagerParts PartsOf(ManagerParts usual) => usual with { OpenLog = (_, _, _) => Log, Home = this };

    public void OnLost(Action<string> stop)
    {
        lock (_losing)
        {
            _stop = stop;
            if (_loss is { } loss)
            {
                stop(loss.Text);
            }
        }
    }

    /// <summary>Marks the slot as lost. When this returns, the slot's manager sends nothing more.</summary>
    public void Lose(SlotLossKind kind, string detail = "", string holder = "")
    {
        lock (_losing)
        {
            if (_loss is null)
            {
                string why = (_loss = new SlotLoss(kind, Node, detail, holder)).Text;
                _stop?.Invoke(why);
                ReportLoss(why);
            }
        }
    }

    /// <summary>False when the slot is lost or released; see <see cref="Failure"/>.</summary>
    public bool TryWriteSnapshot()
    {
        try
        {
            Log.WriteSnapshot();
            return true;
        }
        catch (LogFailedException)
        {
            return false;
        }
    }

    public void MarkSettled() => _isSettled = true;

    public void Dispose()
    {
        BeginClose();
        Log.Dispose();
        if (Interlocked.Exchange(ref _isReleased, 1) == 0)
        {
            Release(isFree: _isSettled && !IsLost);
        }
    }

    /// <summary>
    /// Releases the slot. If the store cannot be reached, the slot's heartbeat stops, and another process takes the
    /// slot over.
    /// </summary>
    protected abstract void Release(bool isFree);

    protected abstract void ReportLoss(string why);

    /// <summary>
    /// Writes a snapshot in the background, to restore what the store has lost. The heartbeat must not wait for it.
    /// </summary>
    protected void RewriteLater(Action<Action> runLater)
    {
        if (Interlocked.Exchange(ref _isRewriting, 1) == 0)
        {
            runLater(() =>
            {
                TryWriteSnapshot();
                Volatile.Write(ref _isRewriting, 0);
            });
        }
    }
}
