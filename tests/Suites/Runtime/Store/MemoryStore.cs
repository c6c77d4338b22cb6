using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Runtime.Tests;

/// <summary>The smallest store that keeps the contract. Its fence is the epoch.</summary>
internal sealed class MemoryStore(NodeLayout layout) : ISlotStore
{
    private readonly Dictionary<string, Row> _rows = [];

    public StoreInfo Info { get; } = new("memory", "memory");

    public IEnumerable<string> Names => SlotClaim.ReplicaNames("shop");

    public IEnumerable<string> Abandoned =>
        Locked(() => _rows.Keys.Where(node => _rows[node].Status == SlotStatus.Unfinished).ToArray());

    public void Suspect(string node) => Locked(() => _rows[node] = _rows[node] with { Status = SlotStatus.Unfinished });

    public Task<Dictionary<string, SlotStatus>> ListAsync(CancellationToken cancel) =>
        Task.FromResult(Locked(() => _rows.ToDictionary(one => one.Key, one => one.Value.Status)));

    public Task<ISlot?> TryTakeAsync(string node, bool isOwn, CancellationToken cancel) => Task.FromResult(Locked(() =>
    {
        Row row = _rows.GetValueOrDefault(node)
            ?? new(new(NodeName.Parse(node), new LogIdentity((uint)_rows.Count + 1), 0), SlotStatus.Free, [], []);
        if (row.Status == SlotStatus.Taken || (row.Status == SlotStatus.Free && !isOwn))
        {
            return null;
        }

        _rows[node] = row with { Owner = row.Owner with { Epoch = row.Owner.Epoch + 1 }, Status = SlotStatus.Taken };
        MemorySlot slot = new(this, _rows[node], layout);
        slot.Log.WriteSnapshot();
        return (ISlot?)slot;
    }));

    public ValueTask DisposeAsync() => default;

    private T Locked<T>(Func<T> use)
    {
        lock (_rows)
        {
            return use();
        }
    }

    private sealed record Row(ManagerIdentity Owner, SlotStatus Status, byte[][] Log, Dictionary<string, byte[]> State);

    private sealed class MemorySlot : SharedSlot
    {
        private readonly MemoryStore _store;

        public MemorySlot(MemoryStore store, Row taken, NodeLayout layout)
            : base(store, taken.Owner, taken.Log) => (_store, Layout) = (store, layout);

        public override NodeLayout Layout { get; }

        public override bool HasSocket => false;

        public override BatchFate Write(ReadOnlyMemory<byte> batch, bool replaces) =>
            TryChange(row => row with { Log = [.. replaces ? [] : row.Log, batch.ToArray()] })
                ? BatchFate.Written
                : BatchFate.Rejected;

        public override void Write(string name, ReadOnlySpan<byte> value)
        {
            byte[] copy = value.ToArray();
            if (!TryChange(row => row with { State = new(row.State) { [name] = copy } }))
            {
                throw new IOException(Failure);
            }
        }

        public override byte[]? Read(string name) => ReadStateOf(Log.Self.Node, name);

        public override byte[]? ReadStateOf(NodeName node, string name) =>
            _store.Locked(() => _store._rows.GetValueOrDefault(node.Value)?.State.GetValueOrDefault(name));

        public override string PlaceOf(string name) => name;

        public override Task ConfirmOwnerAsync(CancellationToken cancel) =>
            TryChange(row => row) ? Task.CompletedTask : throw new IOException(Failure);

        public override void SawOtherOwner(string branch) => Lose(SlotLossKind.OtherOwner, branch);

        public override void BeginClose()
        {
        }

        protected override void Release(bool isFree) =>
            TryChange(row => row with { Status = isFree ? SlotStatus.Free : SlotStatus.Unfinished });

        protected override void ReportLoss(string why)
        {
        }

        private bool TryChange(Func<Row, Row> change) => _store.Locked(() =>
        {
            if (_store._rows[Node].Owner != Log.Self)
            {
                Lose(SlotLossKind.TakenOver);
                return false;
            }

            _store._rows[Node] = change(_store._rows[Node]);
            return true;
        });
    }
}
