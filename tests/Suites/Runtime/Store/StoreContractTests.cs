using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Clustering;
using Ccr.Protocol.Messages;

namespace Ccr.Runtime.Tests;

/// <summary>What every store of slots promises. The long run repeats it with MySQL in place of MariaDB.</summary>
[Trait("Category", "Integration")]
public sealed class StoreContractTests(Servers servers, ITestOutputHelper output) : StoreTest(servers, output)
{
    private const string First = "shop-r1";

    private Demo.LocalEtcd? _etcd;
    private TcpProxy? _gate;

    public static TheoryData<string> Stores => ["directory", "memory", "postgresql", "mariadb", "etcd"];

    /// <summary>A directory cannot be taken from a living process.</summary>
    public static TheoryData<string> Shared => ["memory", "postgresql", "mariadb", "etcd"];

    /// <summary>Only these can lose a request or a reply.</summary>
    public static TheoryData<string> Remote => ["postgresql", "mariadb", "etcd"];

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _gate?.Dispose();
        _etcd?.Dispose();
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task Processes_that_start_together_get_different_slots_and_keep_them(string kind)
    {
        Place place = await PlaceAsync(kind);
        ISlotStore[] stores = [place.Open(), place.Open(), place.Open()];
        ISlot[] slots = await Task.WhenAll(
            stores.Select(one => Task.Run(() => one.ClaimAsync([], Random.Shared, Wait.Token()))));
        Owner[] owners = [.. slots.Select(slot => new Owner(slot))];

        Assert.Equal(3, owners.Select(one => one.Slot.Node).Distinct().Count());
        Assert.Equal(3, owners.Select(one => one.Log.Self.Log).Distinct().Count());
        Assert.Null(await stores[0].TryTakeAsync(slots[1].Node, false, Wait.Token()));
        Array.ForEach(owners, owner => owner.Dispose());
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task One_process_takes_over_and_finds_the_live_records_and_the_state_in_the_next_epoch(string kind)
    {
        Place place = await PlaceAsync(kind);
        Owner first = await ClaimAsync(place.Open());
        Assert.Null(first.State.Read("held"));
        first.Commit(1);
        first.State.Write("held", "old"u8);
        first.Commit(2);
        first.State.Write("held", [0, 39, 92, 255]);
        first.Commit(3);
        first.Forget(2);
        first.Dispose();
        ISlotStore[] others = [place.Open(), place.Open(), place.Open()];
        await Until.TrueAsync(() => others.All(one => one.Abandoned.Contains(first.Slot.Node)), "it is abandoned");

        Owner next = await TakeOverAsync(first.Slot.Node, others);

        Assert.Equal(first.Log.Self with { Epoch = first.Log.Self.Epoch + 1 }, next.Log.Self);
        Assert.Equal([1ul, 3ul], next.Recovered);
        Assert.Equal(new byte[] { 0, 39, 92, 255 }, next.State.Read("held"));
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task A_settled_slot_is_not_taken_over_and_is_used_again(string kind)
    {
        Place place = await PlaceAsync(kind);
        Owner first = await ClaimAsync(place.Open());
        first.Settle();
        ISlotStore store = place.Open();

        Assert.Null(await store.TryTakeAsync(first.Slot.Node, false, Wait.Token()));
        Assert.Empty(store.Abandoned);
        Assert.Equal(first.Log.Self with { Epoch = first.Log.Self.Epoch + 1 }, (await ClaimAsync(store)).Log.Self);
    }

    [Theory]
    [MemberData(nameof(Shared))]
    public async Task A_claim_prefers_an_unfinished_slot_to_a_lower_free_one(string kind)
    {
        Place place = await PlaceAsync(kind);
        Owner free = await ClaimAsync(place.Open()), unfinished = await ClaimAsync(place.Open());
        unfinished.Commit(1);
        free.Settle();
        unfinished.Dispose();

        Assert.Equal([1ul], (await ClaimAsync(place.Open())).Recovered);
    }

    [Theory]
    [MemberData(nameof(Shared))]
    public async Task A_slot_whose_manager_was_stopped_by_a_loss_is_never_freed(string kind)
    {
        Place place = await PlaceAsync(kind);
        Owner owner = await ClaimAsync(place.Open());
        owner.Commit(1);
        ((SharedSlot)owner.Slot).Lose(SlotLossKind.PassedOn);
        owner.Settle();

        Assert.Equal([1ul], (await TakeOverAsync(owner.Slot.Node, place.Open())).Recovered);
    }

    [Theory]
    [MemberData(nameof(Shared))]
    public async Task An_owner_that_was_taken_over_writes_nothing(string kind)
    {
        Place place = await PlaceAsync(kind);
        Owner old = await ClaimAsync(place.Open());
        old.Commit(1);
        Owner next = await SuspectAsync(place);

        Assert.Throws<LogFailedException>(() => old.Commit(2));
        Assert.Throws<IOException>(() => old.State.Write("held", "x"u8));
        await Assert.ThrowsAsync<IOException>(() => ((SharedSlot)old.Slot).ConfirmOwnerAsync(Wait.Token()));
        old.Settle();

        Assert.Equal(SlotStatus.Taken, (await place.Open().ListAsync(Wait.Token()))[old.Slot.Node]);
        Assert.Equal((Outcome.Committed, Outcome.RolledBack), (old.OutcomeOf(1), old.OutcomeOf(2)));
        next.Commit(3);
        Owner last = await SuspectAsync(place);
        Assert.Equal([1ul, 3ul], last.Recovered);
        Assert.Null(last.State.Read("held"));
    }

    [Theory]
    [MemberData(nameof(Remote))]
    public async Task A_write_whose_reply_is_lost_counts_once_also_after_a_takeover(string kind)
    {
        Place place = await PlaceAsync(kind);
        Owner old = await ClaimAsync(place.OpenBehindGate());
        Owner? next = null;
        foreach (ulong counter in (ulong[])[1, 2])
        {
            long before = await place.PositionAsync();
            Task lost = _gate!.LoseAnswerAsync(place.Append), commit = Task.Run(() => old.Commit(counter));
            await lost;
            await Until.TrueAsync(async () => await place.PositionAsync() > before, "the batch is stored");
            Assert.False(commit.IsCompleted);
            next = counter == 2 ? await SuspectAsync(place) : null;

            _gate.Open();
            await commit.WaitAsync(Wait.Limit);

            Assert.Equal(before + (next is null ? 1 : 2), await place.PositionAsync()); // a takeover writes a snapshot
        }

        old.Dispose();
        Assert.Equal((Outcome.Committed, Outcome.Committed), (old.OutcomeOf(1), old.OutcomeOf(2)));
        Assert.Equal([1ul, 2ul], next!.Recovered);
    }

    [Theory]
    [MemberData(nameof(Remote))]
    public async Task A_write_that_is_lost_before_a_takeover_is_rolled_back(string kind)
    {
        Place place = await PlaceAsync(kind);
        Owner old = await ClaimAsync(place.OpenBehindGate());
        Task lost = _gate!.SwallowAsync(place.Append), commit = Task.Run(() => old.Commit(1));
        await lost;
        _gate.Shut();
        Owner next = await SuspectAsync(place);

        _gate.Open();

        await Assert.ThrowsAsync<LogFailedException>(() => commit.WaitAsync(Wait.Limit));
        old.Dispose();
        Assert.Equal(Outcome.RolledBack, old.OutcomeOf(1));
        Assert.Empty(next.Recovered);
    }

    [Theory]
    [MemberData(nameof(Remote))]
    public async Task A_write_that_the_store_never_confirms_is_in_doubt(string kind)
    {
        Place place = await PlaceAsync(kind);
        ISlotStore store = place.OpenBehindGate();
        Owner owner = await ClaimAsync(store);
        Task lost = _gate!.LoseAnswerAsync(place.Append), commit = Task.Run(() => owner.Commit(1));
        await lost;
        _gate.Shut();
        _ = store.Heartbeat!.CheckAsync();
        await Until.TrueAsync(() => store.Heartbeat.Failure is not null, "the heartbeat fails");
        Assert.Null(owner.OutcomeOf(1));

        owner.Dispose();

        await Assert.ThrowsAsync<LogFailedException>(() => commit);
        Assert.Equal(Outcome.InDoubt, owner.OutcomeOf(1));
    }

    /// <summary>Another process takes the first slot over, as after a wrong suspicion.</summary>
    private async Task<Owner> SuspectAsync(Place place)
    {
        (ISlotStore store, ISlot? slot) = (place.Open(), null);
        await Until.TrueAsync(
            async () =>
            {
                await place.SuspectAsync();
                return (slot = await store.TryTakeAsync(First, isOwn: false, Wait.Token())) is not null;
            },
            "the slot is taken over");
        return Own(slot!);
    }

    private async Task<Place> PlaceAsync(string kind) => kind switch
    {
        "directory" => new(() => new DirectoryStore(new() { Root = Folder, Application = "shop" })),
        "memory" when new MemoryStore(new(Folder)) is var store =>
            new(() => store) { SuspectAsync = () => Task.Run(() => store.Suspect(First)) },
        "etcd" => await EtcdAsync(),
        _ => InDatabase(await DatabaseAsync("orders", kind == "mariadb")),
    };

    private Place InDatabase(Db database) => new(() => StoreIn(database))
    {
        OpenBehindGate = () => StoreIn(database with { Gate = _gate = new(database.Gate.Port) }),
        Append = database.IsMariaDb ? "INTO ccr_log SELECT node" : PreparedWrite,
        SuspectAsync = () => database.AskAsync($"UPDATE {Slots(database)} SET status = 'unfinished'"),
        PositionAsync = async () =>
            long.Parse(await database.AskAsync($"SELECT position FROM {Slots(database)}"), provider: null),
    };

    private async Task<Place> EtcdAsync()
    {
        Prerequisites.Require("etcd");
        await (_etcd = new(1) { Flags = ["--heartbeat-interval=20", "--election-timeout=100"] }).StartAsync();
        ClusterStore At(int port) => Keep(new ClusterStore(
            new(new() { Etcd = [$"http://127.0.0.1:{port}"], LeaseMs = 60_000 }, Seen.CreateLogger("store")),
            new ClusterMember("shop", new(Folder)) { IsReplica = true }));
        ClusterConnection cluster = At(_etcd.Ports[0]).Cluster;
        return new(() => At(_etcd.Ports[0]).Start())
        {
            OpenBehindGate = () => At((_gate = new(_etcd.Ports[0])).Port).Start(),
            Append = cluster.Keys.Log(First),
            SuspectAsync = () => Task.Run(() => cluster.Txn([], [Ops.Delete(cluster.Keys.Lease(First))])),
            PositionAsync = () => Task.Run(() => SlotHead.Parse(cluster.ReadSlot(First).Head)!.Position),
        };
    }

    /// <summary>One store. Each call of <paramref name="Open"/> stands for a process.</summary>
    private sealed record Place(Func<ISlotStore> Open)
    {
        public Func<ISlotStore> OpenBehindGate { get; init; } = null!;

        /// <summary>Text in the request that writes a batch.</summary>
        public string Append { get; init; } = "";

        /// <summary>Removes the liveness signal of the first slot.</summary>
        public Func<Task> SuspectAsync { get; init; } = null!;

        /// <summary>The number of its last batch.</summary>
        public Func<Task<long>> PositionAsync { get; init; } = null!;
    }
}
