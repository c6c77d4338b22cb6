using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Logging.Abstractions;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Tests of stores without a manager. Each store object stands for one process.</summary>
public abstract class StoreTest(Servers servers, ITestOutputHelper output)
    : HostingTest(servers, output), IAsyncLifetime
{
    /// <summary>Names the first prepared statement of Npgsql's connection in the message that binds it.</summary>
    internal const string PreparedWrite = "\0_p1\0";

    private readonly List<IAsyncDisposable> _stores = [];
    private readonly List<Owner> _owners = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public virtual async ValueTask DisposeAsync()
    {
        _owners.ForEach(owner => owner.Dispose());
        foreach (IAsyncDisposable store in _stores)
        {
            await store.DisposeAsync();
        }

        Dispose();
    }

    internal static string Slots(Db database) => database.IsMariaDb ? "ccr_slots" : "ccr.slots";

    internal static string Log(Db database) => database.IsMariaDb ? "ccr_log" : "ccr.log";

    internal T Keep<T>(T store)
        where T : ISlotStore
    {
        _stores.Add(store);
        return store;
    }

    internal static DatabasesOptions OptionsOf(params Db[] databases)
    {
        DatabasesOptions options = new() { SessionTag = $"{Guid.NewGuid():N}"[..16] };
        (options.Drivers["postgresql"], options.Drivers["mysql"]) =
            (NpgsqlFactory.Instance, MySqlConnectorFactory.Instance);
        foreach (Db one in databases)
        {
            options.Databases[one.Name] =
                new DatabaseOptions { Kind = one.IsMariaDb ? "mysql" : "postgresql", Connection = one.Text };
        }

        return options;
    }

    internal SqlSlotStore StoreIn(Db database, params Db[] others) =>
        StoreIn(database, OptionsOf([database, .. others]));

    internal SqlSlotStore StoreIn(Db database, DatabasesOptions options)
    {
        StoreDatabases databases = new(options, database.Name);
        return Keep(new SqlSlotStore(databases, "shop", Seen.CreateLogger("store"), TimeProvider.System).Start());
    }

    internal async Task<Owner> ClaimAsync(ISlotStore store) =>
        Own(await store.ClaimAsync([], Random.Shared, Wait.Token()));

    /// <summary>Waits until one of the stores has taken the slot over. They all try at the same time.</summary>
    internal async Task<Owner> TakeOverAsync(string node, params ISlotStore[] stores)
    {
        ISlot[] taken = [];
        await Until.TrueAsync(
            async () =>
            {
                taken = [.. (await Task.WhenAll(stores.Select(
                    store => Task.Run(() => store.TryTakeAsync(node, false, Wait.Token()))))).OfType<ISlot>()];
                return taken.Length > 0;
            },
            $"{node} is taken over");
        return Assert.Single(taken.Select(Own).ToArray());
    }

    /// <summary>Another process takes the slot over, as after a wrong suspicion.</summary>
    internal async Task<Owner> SuspectAsync(Db database, Owner owner)
    {
        await database.AskAsync($"UPDATE {Slots(database)} SET status = 'unfinished'");
        return await TakeOverAsync(owner.Slot.Node, StoreIn(database));
    }

    internal Owner Own(ISlot slot)
    {
        _owners.Add(new Owner(slot));
        return _owners[^1];
    }

    /// <summary>A slot with its open log.</summary>
    internal sealed class Owner : IDisposable
    {
        public Owner(ISlot slot)
        {
            ManagerParts parts = slot.PartsOf(ManagerParts.Real);
            CcrManagerOptions options = new() { Node = slot.Node, AllowVolatileDirectory = true };
            (Slot, State) = (slot, parts.StateOf(slot.Layout));
            Log = parts.OpenLog(options, slot.Layout, NullLogger.Instance);
        }

        public ISlot Slot { get; }

        public INodeState State { get; }

        public IAtomicActionLog Log { get; }

        /// <summary>The counters of the decisions that the log held when it was opened. It can be read once.</summary>
        public IEnumerable<ulong> Recovered => Log.Recovered.Cast<LogCommit>()
            .Select(commit => commit.Action.Suffix.TryGetCounter(out _, out ulong counter) ? counter : 0);

        public AtomicActionId Action(ulong counter) =>
            new(AeTitle.Of(Log.Self.Node), Suffix.OfCounter(Log.Self.Epoch, counter));

        public void Commit(ulong counter)
        {
            Log.Append(new LogCommit(Action(counter), null, null, [], []));
            Log.Force();
        }

        public Outcome? OutcomeOf(ulong counter) => ((BatchLog)Log).Commits.Of(Action(counter));

        public void Forget(ulong counter) => Log.Append(new Forget(Action(counter), null, Outcome.Committed));

        public void Settle()
        {
            Log.Dispose();
            Slot.MarkSettled();
            Slot.Dispose();
        }

        public void Dispose()
        {
            Slot.BeginClose();
            Log.Dispose();
            Slot.Dispose();
        }
    }
}
